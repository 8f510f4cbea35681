#include "nodes/daemon/daemon.h"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <utility>

#include "core/base/utf8.h"
#include "headrace/limits/daemon.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/kept_rows.h"
#include "nodes/daemon/registration_options.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/daemon/secrets.h"

namespace headrace::daemon {
namespace {

constexpr Millis kEndsSoon{300};  // actions that are told to

// Text in files, mails and answers from here on.
Result<void> check_text(const wire::RegistrationText& text) {
  for (const auto& [key, value] : text.settings) {
    if (!is_utf8(value) || value.find('\0') != std::string::npos) {
      return fail(Code::kInvalid,
                  shown(key) + ": the value must be valid UTF-8 without NUL characters");
    }
  }
  return {};
}

}  // namespace

Daemon::~Daemon() { stop(Millis{0}); }

runtime::Service Daemon::service() {
  return {[this](const Snapshot& store, runtime::Service::Write write) {
            load(store);
            write_ = std::move(write);
          },
          [this](runtime::ServedCall call) {
            calls_.push([this, call = std::move(call)]() mutable {
              auto answered = answer(call);
              call.answer(std::move(answered.body), std::move(answered.rows));
            });
          },
          [this](MetricList& out) { totals_->metrics(out); }};
}

void Daemon::load(const Snapshot& store) {
  auto kept = read_rows(store, options_.note);
  last_number_ = kept.last_number;
  entries_.clear();
  for (auto& row : kept.rows) {
    entries_.push_back({row.number, row.request, std::move(row.text)});
    entries_.back().is_stored = true;
  }
}

Result<void> Daemon::start(Node& node, const std::vector<Declared>& declared) {
  if (auto room = check_room(declared); !room) return room;
  node_ = &node;
  for (auto& entry : entries_) {
    if (auto opened = open(entry); !opened) set_aside(entry, opened.error());
  }
  for (const auto& one : declared) {
    auto made = prepare(one);
    if (!made) return fail(made.error());
    entries_.push_back(declare(std::move(*made)));
  }
  auto thread = calls_.reserve(1);
  if (!thread) return fail(thread.error());
  thread_ = std::move(*thread);
  return {};
}

std::future<Result<void>> Daemon::declare_anew(std::vector<Declared> declared) {
  const auto done = std::make_shared<std::promise<Result<void>>>();
  calls_.push([this, done, declared = std::move(declared)] {
    done->set_value(replace_declared(declared));
  });
  return done->get_future();
}

void Daemon::try_again() {
  calls_.push([this] {
    readers_.drop_silent();
    for (auto& entry : entries_) {
      if (!entry.again) continue;
      if (auto opened = open(entry); !opened) {
        set_aside(entry, opened.error());
      } else {
        options_.note(LogCode::info("daemon.registration_started"),
                      "registration " + name_of(entry) + " now receives events");
      }
    }
  });
}

void Daemon::stop(Millis drain) {
  calls_.close();
  readers_.clear();
  const auto now = std::chrono::steady_clock::now();
  for (auto& entry : entries_) entry.registration.reset();
  for (auto& entry : entries_) {
    if (entry.runner) entry.runner->drain(now, drain, hurry_.get_token());
  }
  for (auto& entry : entries_) {
    if (entry.runner) entry.runner->request_stop();
  }
  // Those that have ended say first what they leave undone: one that hangs may be left behind.
  const auto soon = std::chrono::steady_clock::now() + kEndsSoon;
  for (const bool last : {false, true}) {
    for (auto& entry : entries_) {
      if (entry.runner && (last || entry.runner->ends_by(soon))) entry.runner->stop();
    }
  }
  settle_counts();
  entries_.clear();
  if (!std::exchange(was_stopped_, true)) stopped_.set_value();
}

void Daemon::stop_now(Millis patience) {
  hurry_.request_stop();
  over_.wait_for(patience);
}

Daemon::Answer Daemon::answer(runtime::ServedCall& served) {
  if (auto* wanted = std::get_if<call::KeepRegistration>(&served.call)) {
    return add(std::move(*wanted), served.other_user);
  }
  if (const auto* unwanted = std::get_if<call::RemoveKept>(&served.call)) return remove(*unwanted);
  if (const auto* read = std::get_if<call::ReadDurable>(&served.call)) {
    return {readers_.serve(*node_, *read)};
  }
  return list();
}

// A repeat writes its row again: the answer to the first may have been lost with the write.
Daemon::Answer Daemon::add(call::KeepRegistration call, bool other_user) {
  auto at = std::find_if(entries_.begin(), entries_.end(), [&](const Entry& entry) {
    return entry.number != 0 && entry.request == call.request;
  });
  if (at == entries_.end()) {
    if (auto good = check_text(call.text); !good) return {fail(good.error())};
    for (auto& [key, value] : call.text.settings) {
      for (char& c : key) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    }
    at = std::find_if(entries_.begin(), entries_.end(), [&](const Entry& entry) {
      return entry.number != 0 && replaces(call.text, entry.text);
    });
    if (auto put = put_in(at, {0, call.request, std::move(call.text)}, other_user); !put) {
      return {fail(put.error())};
    }
  }
  Answer answer{wire::encode_registration_number(at->number)};
  put_row(answer.rows, {at->number, at->request, at->text}, last_number_);
  return answer;
}

// In the place of that one, if there is one, whose number it gets. `at` is where it then stands.
//
// The store need not remember `other_user`. Such an entry is stored only if it needs no trust, and
// trust changes nothing about an action that was made without it.
Result<void> Daemon::put_in(std::vector<Entry>::iterator& at, Entry entry, bool other_user) {
  const bool is_new = at == entries_.end();
  if (is_new && entries_.size() >= limits::kKeptRegistrations) {
    return fail(Code::kFull,
                "the daemon has reached its limit of " +
                    std::to_string(limits::kKeptRegistrations) +
                    " registrations; remove one with `headrace register remove`");
  }
  const bool goes_on =
      !is_new && at->registration && at->left == 0 && are_alike(at->text, entry.text);
  const auto go_on = [&] {
    at->request = entry.request;
    return Result<void>{};
  };
  if (goes_on && !other_user) return go_on();  // another user may not repeat a trusted entry
  entry.number = is_new ? last_number_ + 1 : at->number;
  auto prepared = prepare(entry, settings_of(entry.text), other_user);
  if (!prepared) {
    // Whoever asks is not waiting for it to pass, nor to reach another node.
    auto [code, why] = prepared.error();
    return fail(may_pass(code) ? Code::kInvalid : code, std::move(why));
  }
  if (goes_on) return go_on();
  auto begun = begin(entry, std::move(*prepared), is_new ? nullptr : &*at);
  if (!begun) return begun;
  if (is_new) {
    last_number_ = entry.number;
    at = entries_.insert(at, std::move(entry));
  } else {
    const auto durable = durable_name(at->text);
    *at = std::move(entry);
    warn_if_unattended(durable);
  }
  return {};
}

Daemon::Answer Daemon::remove(const call::RemoveKept& call) {
  const auto at = std::find_if(entries_.begin(), entries_.end(), [&](const Entry& entry) {
    return call.number != 0 && entry.number == call.number;
  });
  if (at != entries_.end()) {
    if (const auto durable = durable_name(at->text); !durable.empty()) {
      const auto ended = node_->outbox().remove(durable + "@" + node_->id().hex());
      if (!ended && ended.error().code != Code::kNotFound) return {fail(ended.error())};
    }
    close(*at);
    entries_.erase(at);
  } else if (!call.repeat || call.number == 0 || call.number > last_number_) {
    return {fail(Code::kNotFound,
                 "the daemon has no registration " + std::to_string(call.number) +
                     "; see `headrace register list`")};
  }
  Answer answer{Bytes{}};
  erase_row(answer.rows, call.number);
  return answer;
}

Daemon::Answer Daemon::list() const {
  std::vector<wire::KeptRegistration> rows;
  std::map<std::uint64_t, std::uint64_t> skipped;  // The events whose evaluator is not offered.
  if (node_ != nullptr) {
    for (const auto& one : node_->registrations()) skipped[one.id] = one.failed;
  }
  for (const auto& entry : entries_) {
    wire::KeptRegistration row;
    row.number = entry.number;
    row.text = without_secrets(entry.text);
    if (entry.runner) entry.runner->tell(row);
    if (entry.registration) {
      row.offered += skipped[entry.registration_id];
      row.failed += skipped[entry.registration_id];
    } else {
      row.error = printable(without_secrets(entry.why), limits::kErrorBytes - 32);
    }
    rows.push_back(std::move(row));
  }
  return {wire::encode_body(rows)};
}

}  // namespace headrace::daemon
