// How the Daemon starts a registration, and ends one that has reached its count.
#include <algorithm>
#include <utility>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/event/registration/registration.h"
#include "core/outbox/registrations.h"
#include "core/topic/system_topics.h"
#include "nodes/control/on_options.h"
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/daemon/daemon.h"
#include "nodes/daemon/kept_rows.h"
#include "nodes/daemon/registration_options.h"
#include "nodes/daemon/secrets.h"

namespace headrace::daemon {
namespace {

Result<void> check_on_options(const std::string& topic, const OnOptions& options) {
  const auto wanted = to_wanted(topic, options);
  if (!wanted) return fail(wanted.error());
  if (const auto good = to_registration(*wanted); !good) return fail(good.error());
  if (!options.durable.empty()) {
    const auto good = outbox::Registered::make({}, options.durable, {*wanted, options.durability});
    if (!good) return fail(good.error());
  } else if (topic == kJobAlarmTopic) {
    return fail(Code::kInvalid, "only a durable registration receives " + topic +
                                    "; add a setting such as durable=failed-jobs");
  }
  return {};
}

}  // namespace

std::string Daemon::name_of(const Entry& entry) {
  auto name = (entry.number == 0 ? "declared" : std::to_string(entry.number)) + " (" +
              entry.text.action + " " + entry.text.topic;
  // Declared entries have no number, and the URLs of two webhooks may look the same.
  const auto text = without_secrets(entry.text);
  for (const auto& [key, value] : text.settings) {
    if (key == "url" || key == "url-file" || (key == "name" && entry.number == 0)) {
      name.append(", ").append(key).append("=").append(printable(value, 200));
    }
  }
  return name + ")";
}

std::vector<KeyValue> Daemon::settings_of(const wire::RegistrationText& text) {
  std::vector<KeyValue> settings;
  settings.reserve(text.settings.size());
  for (const auto& [key, value] : text.settings) settings.push_back({key, value});
  return settings;
}

void Daemon::close(Entry& entry) {
  entry.registration.reset();
  if (entry.runner) entry.runner->stop();
}

// `settings` are the entry's settings, with their locations in the file if those are known.
Result<Daemon::Prepared> Daemon::prepare(const Entry& entry, const std::vector<KeyValue>& settings,
                                         bool other_user) const {
  auto topic = TopicPattern::parse(entry.text.topic);
  if (!topic) return fail(topic.error());
  const auto kind = find_action(entry.text.action);
  if (!kind) return fail(kind.error());
  const auto note = [say = options_.note, name = name_of(entry)](LogCode code,
                                                                 const std::string& text) {
    say(code, "registration " + name + " " + text);
  };
  KeyValues left(settings);
  auto options = take_on_options(left);
  options.is_stored = entry.is_stored;
  const auto count = take_count(left);
  take_name(left);
  const bool trusted = entry.number == 0 || (options_.allow_exec && !other_user);
  // Without a node, the action only checks its settings, so a refused entry creates no file.
  const auto valid = check_on_options(entry.text.topic, options);
  const auto node = node_ != nullptr && valid ? std::optional(std::ref(*node_)) : std::nullopt;
  auto action = (*kind)->make(left, {node, std::move(*topic), options, trusted, options_.logs,
                                     options_.sendmail, note, other_user});
  if (!action) return fail(action.error());
  if (!valid) return fail(valid.error());
  return Prepared{options, {std::move(*action), note, count, totals_}};
}

// If `before` is given, the entry replaces it and takes over its runner and buffered events. After
// a failure, `before` keeps running or is marked for a restart.
Result<void> Daemon::begin(Entry& entry, Prepared prepared, Entry* before) {
  const auto count = prepared.work.count;
  auto runner = before != nullptr ? before->runner : nullptr;
  const bool goes_on = runner && !runner->stopped();
  if (!goes_on) {
    auto started =
        ActionRunner::start("hr-act-" + std::to_string(entry.number), std::move(prepared.work),
                            [this] { calls_.push([this] { settle_counts(); }); });
    if (!started) return fail(started.error());
    runner = std::move(*started);
  }
  std::shared_ptr<DurableFeed> feed;
  if (goes_on && before->registration && hear_alike(before->text, entry.text)) {
    entry.registration_id = before->registration_id;
    if (before != &entry) entry.registration = std::move(before->registration);
  } else if (prepared.options.durable.empty()) {
    auto registration = node_->on(
        entry.text.topic, [runner](const Event& event) { runner->offer(event); }, prepared.options);
    if (!registration) return fail(registration.error());
    entry.registration_id = registration->id();
    entry.registration = std::make_shared<const Registration>(std::move(*registration));
  } else {
    // A durable name has one receiver at a time. Events wait in the inbox meanwhile.
    if (before != nullptr && durable_name(before->text) == prepared.options.durable) {
      before->registration.reset();
      before->again = true;  // Restart the old entry if the new one fails.
    }
    auto opened = DurableFeed::open(*node_, entry.text.topic, prepared.options, true);
    if (!opened) return fail(opened.error());
    entry.registration = feed = std::move(*opened);
  }
  if (goes_on) runner->replace(std::move(prepared.work));
  if (feed) feed->pass_to([runner](ReceivedEvent one) { runner->offer_durable(std::move(one)); });
  if (before != nullptr && before != &entry) {
    before->registration.reset();
    before->runner.reset();
  }
  entry.runner = std::move(runner);
  entry.left = count;
  entry.why.clear();
  entry.again = false;
  return {};
}

void Daemon::warn_if_unattended(const std::string& durable) const {
  const auto uses_it = [&](const Entry& entry) { return durable_name(entry.text) == durable; };
  if (durable.empty() || std::ranges::any_of(entries_, uses_it)) return;
  options_.note(LogCode::warning("daemon.durable_unattended"),
                "the durable registration " + printable(durable) +
                    " has no action now, but still stores events; to delete it, run: headrace "
                    "outbox remove " +
                    shell_word(durable + "@" + node_->name()));
}

Result<void> Daemon::open(Entry& entry) {
  auto prepared = prepare(entry, settings_of(entry.text));
  if (!prepared) return fail(prepared.error());
  return begin(entry, std::move(*prepared), &entry);
}

// Keeps the entry as inactive, with the reason. Each new reason is logged once.
void Daemon::set_aside(Entry& entry, const Error& error) {
  entry.again = may_pass(error.code) || error.code == Code::kInUse;
  if (std::exchange(entry.why, error.message) == error.message) return;
  options_.note(LogCode::warning("daemon.registration_inactive"),
                "registration " + name_of(entry) + " receives no events" +
                    (entry.again ? " (will retry): " : ": ") +
                    printable(without_secrets(error.message)));
}

// Also stores the counts, so that a finished registration does not restart with the daemon.
void Daemon::settle_counts() {
  WriteBatch rows;
  for (auto& entry : entries_) {
    if (entry.left == 0 || entry.runner->left() == entry.left) continue;
    entry.left = entry.runner->left();
    if (entry.left == 0) close(entry);
    if (entry.number == 0) continue;
    if (entry.left == 0) {
      erase_row(rows, entry.number);
      continue;
    }
    for (auto& [key, value] : entry.text.settings) {
      if (key == kCountKey) value = std::to_string(entry.left);
    }
    put_row(rows, {entry.number, entry.request, entry.text});
  }
  std::erase_if(entries_, [](const Entry& entry) {
    return entry.number != 0 && entry.runner && entry.runner->stopped() && entry.left == 0;
  });
  if (!rows.empty()) write_(std::move(rows));
}

}  // namespace headrace::daemon
