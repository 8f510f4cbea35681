// The registrations that the Daemon's file declares, at the start and at each reload.
#include <algorithm>
#include <set>
#include <utility>

#include "core/base/utf8.h"
#include "headrace/limits/daemon.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/daemon/daemon.h"
#include "nodes/daemon/registration_options.h"
#include "nodes/daemon/secrets.h"

namespace headrace::daemon {
namespace {

wire::RegistrationText text_of(const Declared& declared) {
  wire::RegistrationText text{declared.topic, declared.action, {}};
  for (const auto& [key, value, where] : declared.settings) text.settings.emplace_back(key, value);
  return text;
}

// Entries in the file have no ID, so an entry with the same topic and action is the successor.
bool may_follow(const wire::RegistrationText& newer, const wire::RegistrationText& older) {
  return newer.topic == older.topic && newer.action == older.action;
}

}  // namespace

Result<void> check_registration(const Declared& declared, const DaemonOptions& options) {
  auto made = Daemon(options).prepare(declared);
  if (!made) return fail(made.error());
  if (made->prepared) return {};
  return fail(made->prepared.error().code, declared.where + made->prepared.error().message);
}

Result<void> Daemon::check_room(const std::vector<Declared>& declared) const {
  const auto added = static_cast<std::size_t>(
      std::ranges::count_if(entries_, [](const Entry& entry) { return entry.number != 0; }));
  if (declared.empty() || added + declared.size() <= limits::kKeptRegistrations) return {};
  return fail(Code::kFull, "the daemon would have " + std::to_string(added + declared.size()) +
                               " registrations, of which " + std::to_string(declared.size()) +
                               " are from its file and options; the limit is " +
                               std::to_string(limits::kKeptRegistrations) +
                               ", so divide them among several daemons");
}

// A transient error is no reason to refuse the file.
Result<Daemon::Declaration> Daemon::prepare(const Declared& declared) const {
  Declaration made{{}, fail(Code::kInternal, "")};
  made.entry.text = text_of(declared);
  made.prepared = prepare(made.entry, declared.settings);
  if (made.prepared || may_pass(made.prepared.error().code)) return made;
  auto error = made.prepared.error();
  const bool placed = std::any_of(
      declared.settings.begin(), declared.settings.end(),
      [&](const KeyValue& setting) { return error.message.starts_with(setting.where); });
  if (!placed) error.message.insert(0, declared.where);
  return fail(std::move(error));
}

Daemon::Entry Daemon::declare(Declaration made, Entry* before) {
  auto& [entry, prepared] = made;
  const auto begun =
      prepared ? begin(entry, std::move(*prepared), before) : Result<void>(fail(prepared.error()));
  if (begun) return std::move(entry);
  set_aside(entry, begun.error());
  if (before != nullptr) {  // The old action handles buffered events until the new one starts.
    before->registration.reset();
    entry.runner = std::move(before->runner);
  }
  return std::move(entry);
}

Result<void> Daemon::replace_declared(const std::vector<Declared>& declared) {
  std::vector<Entry*> before;
  for (auto& entry : entries_) {
    if (entry.number == 0) before.push_back(&entry);
  }
  const auto take = [&before](const auto& suits, const wire::RegistrationText& text) -> Entry* {
    const auto at = std::find_if(before.begin(), before.end(),
                                 [&](const Entry* entry) { return suits(text, entry->text); });
    if (at == before.end()) return nullptr;
    auto* const found = *at;
    before.erase(at);
    return found;
  };

  const auto refuse = [this](const Error& error) {
    const auto why =
        printable(without_secrets(error.message)) + "; all registrations stay as they were";
    options_.note(LogCode::warning("daemon.registrations_unchanged"), why);
    return fail(error.code, why);
  };
  if (const auto room = check_room(declared); !room) return refuse(room.error());
  std::set<const Entry*> go_on;
  std::vector<Declaration> fresh;
  for (const auto& one : declared) {
    if (const auto* same = take(are_alike, text_of(one))) {
      go_on.insert(same);
      continue;
    }
    auto made = prepare(one);
    if (!made) return refuse(made.error());
    fresh.push_back(std::move(*made));
  }

  std::vector<Entry*> replaced;
  for (const auto& one : fresh) replaced.push_back(take(replaces, one.entry.text));
  std::vector<Entry> begun;
  for (std::size_t i = 0; i < fresh.size(); ++i) {
    auto* const other =
        replaced[i] != nullptr ? replaced[i] : take(may_follow, fresh[i].entry.text);
    begun.push_back(declare(std::move(fresh[i]), other));
  }
  std::vector<Entry> all;
  std::vector<std::string> durables;  // The durable names of the entries that end.
  for (auto& entry : entries_) {
    if (entry.number != 0 || go_on.contains(&entry)) {
      all.push_back(std::move(entry));
    } else {
      close(entry);
      durables.push_back(durable_name(entry.text));
    }
  }
  std::move(begun.begin(), begun.end(), std::back_inserter(all));
  entries_ = std::move(all);
  for (const auto& durable : durables) warn_if_unattended(durable);
  options_.note(LogCode::info("daemon.reloaded"),
                "the file was read again: " + std::to_string(begun.size()) +
                    " registrations started, " + std::to_string(durables.size()) + " stopped");
  return {};
}

}  // namespace headrace::daemon
