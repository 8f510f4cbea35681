// `headrace register`: what a daemon does with events, kept by it until removed.
#include <algorithm>
#include <charconv>
#include <iostream>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/topic.h"
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/registration_options.h"
#include "nodes/daemon/secrets.h"
#include "tools/cli/commands.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/events/outbox_survey.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

std::string register_add_description() {
  std::string text =
      "Store a registration in a daemon. The daemon runs ACTION for each event of TOPIC, which may "
      "be a wildcard pattern. Prints the registration's number.\n\n"
      "Without durable=NAME, events are lost while the daemon is down.\n\n"
      "Actions and their settings:\n";
  for (const auto& kind : daemon::action_kinds()) {
    auto label = "  " + std::string(kind.name);
    for (const auto& summary_line : daemon::setting_lines(kind.summary)) {
      label.resize(13, ' ');
      text += std::exchange(label, {}) + summary_line + "\n";
    }
  }
  return text +
         "\nSettings for every action:\n"
         "  durable=NAME    Keep the events on disk until the action has succeeded.\n"
         "  keep-sent=TIME  With durable=, keep handled events for `outbox replay`.\n"
         "  drop-oldest=BOOL  With durable=, let a full backlog drop old events.\n"
         "  where=SELECTOR  Act only on the events that match.\n"
         "  evaluator=NAME  Act only on the events that this filter function accepts.\n"
         "                  Give its parameters as evaluator-params=JSON.\n"
         "  phase=false     Invert the filter.\n"
         "  every=DURATION  Act on at most one event in this time.\n"
         "  group=NAME      Share the events with the other members of this group.\n"
         "  sink=true       Also act on events that a more specific topic claims.\n"
         "  count=N         End after N successful actions. Other events do not count.\n"
         "  name=NAME       Replace the registration with this name.\n\n"
         "In header, subject and body, {room} stands for the event's parameter room, and "
         "{$topic} for its topic. With url-template=true, the same applies in url. "
         "You can repeat header and header-file.";
}

// The error does not quote the argument, which may be a password or a URL.
Result<std::pair<std::string, std::string>> parse_setting(const std::string& argument,
                                                          std::size_t position) {
  const auto equals = argument.find('=');
  if (equals == std::string::npos || equals == 0 || argument.find_first_of(":/") < equals) {
    return fail(Code::kInvalid,
                "setting " + std::to_string(position) + " after the action is not KEY=VALUE");
  }
  return std::pair(argument.substr(0, equals), argument.substr(equals + 1));
}

// Sizes are in bytes and durations in seconds, however they were written.
Json typed_setting(const std::string& key, const std::string& text) {
  const auto is_one_of = [&key](std::initializer_list<std::string_view> keys) {
    return std::ranges::find(keys, key) != keys.end();
  };
  if (is_one_of({"sink", "phase", "url-template", "allow-omitted", "allow-unfilled", "drop-oldest"}))
    return text == "true";
  if (is_one_of({"max-bytes", "keep", "count", "attempts", "priority", "max-attempts"})) {
    if (const auto number = parse_size(text)) return *number;
  }
  if (is_one_of({"every", "timeout", "backoff", "delay", "unique-for", "time-limit",
                 "soft-time-limit", "keep-sent"})) {
    if (const auto time = parse_duration(text)) return std::chrono::duration<double>(*time).count();
  }
  return text;
}

Json typed_settings(const wire::RegistrationText& text) {
  Json values = Json::object();
  for (const auto& [key, value] : text.settings) {
    values[plain_name(key)] = typed_setting(daemon::dashed_key(key), value);
  }
  return values;
}

Json registration_json(const wire::KeptRegistration& row) {
  Json settings = Json::object();
  for (const auto& [key, value] : row.text.settings) settings[key] = value;
  return {{"number", row.number == 0 ? Json(nullptr) : Json(row.number)},
          {"topic", row.text.topic},
          {"action", row.text.action},
          {"settings", std::move(settings)},
          {"values", typed_settings(row.text)},
          {"offered", row.offered},
          {"acted", row.acted},
          {"failed", row.failed},
          {"dropped", row.dropped},
          {"error", row.error.empty() ? Json(nullptr) : Json(row.error)}};
}

std::string settings_of(const wire::RegistrationText& text) {
  std::string all;
  for (const auto& [key, value] : text.settings) {
    all += (all.empty() ? "" : " ") + key + "=" + value;
  }
  return all;
}

// A number goes before a name that consists of digits.
Result<wire::KeptRegistration> find_registration(const std::vector<wire::KeptRegistration>& all,
                                                 const std::string& typed) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(typed.data(), typed.data() + typed.size(), number);
  if (typed.empty() || (end == typed.data() + typed.size() && number == 0)) {
    return fail(Code::kInvalid, "invalid registration number " + shown(typed));
  }
  std::vector<std::string> names;
  const wire::KeptRegistration* named = nullptr;
  for (const auto& row : all) {
    if (end == typed.data() + typed.size() && row.number == number) return row;
    for (const auto& [key, value] : row.text.settings) {
      if (key != "name" && key != "durable") continue;
      if (names.emplace_back(value) == typed && (named == nullptr || named->number == 0)) named = &row;
    }
  }
  if (named != nullptr && named->number != 0) return *named;
  if (named != nullptr) {
    return fail(Code::kForbidden, "the registration " + shown(typed) +
                                      " is in the daemon's file; delete it there, and run "
                                      "`headrace reload`");
  }
  return fail(number != 0 ? Code::kNotFound : Code::kInvalid,
              "the daemon has no registration " +
                  (number != 0 ? printable(typed) : "with the name or number " + shown(typed)) +
                  "; see `headrace register list`" + did_you_mean(typed, names));
}

// Says how many events the nodes keep for one of the daemon's durable registrations, and which nodes
// have given no count. The text is empty if each node has reported that it keeps no event.
Result<std::string> events_kept_for(Client& client, const std::string& name) {
  const auto outboxes = survey_outboxes(client, name);
  if (!outboxes) return fail(outboxes.error());
  std::uint64_t events = 0;
  std::string silent;
  for (const auto& [node, info] : *outboxes) {
    if (!info) silent += "; " + cell(node.name) + " has given no count";
    for (const auto& one : info.value_or(OutboxInfo{}).destinations) {
      if (one.node == client.node()) events += one.pending + one.dead;
    }
  }
  if (!silent.empty()) return "at least " + std::to_string(events) + silent;
  return events > 0 ? std::to_string(events) : std::string();
}

}  // namespace

int run_register(const Arguments& arguments) {
  return dispatch("register", "Manage the registrations of a daemon, which run an action for each event.",
                  {{"add", "run an action for each event of a topic", run_register_add},
                   {"list", "list the registrations and their counters", run_register_list},
                   {"remove", "remove a registration", run_register_remove}},
                  arguments, {"headrace register add 'sensor.>' log file=sensors.log"});
}

int run_register_add(const Arguments& arguments) {
  Options options("register add", "TOPIC ACTION [KEY=VALUE...] [OPTION...]", register_add_description());
  options.example("headrace register add 'sensor.>' log file=sensors.log");
  options.example(
      "headrace register add '$sys.alarm.job' email durable=failed-jobs to=me@example.org "
      "'subject={topic} failed on {worker}: {error}'");
  options.positional("topic");
  options.positional("action");
  options.rest("settings");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  wire::RegistrationText text{options.text("topic"), options.text("action"), {}};
  if (const auto good = TopicPattern::parse(text.topic); !good) {
    return options.wrong(daemon::without_secrets(good.error().message));
  }
  const auto kind = daemon::find_action(text.action);
  if (!kind) return options.wrong(kind.error().message);
  text.action = (*kind)->name;
  for (const auto& argument : options.all("settings")) {
    auto setting = parse_setting(argument, text.settings.size() + 1);
    if (!setting) return options.wrong(setting.error().message);
    const auto earlier = std::ranges::find_if(text.settings, [&](const auto& other) {
      return daemon::dashed_key(other.first) == daemon::dashed_key(setting->first);
    });
    if (earlier == text.settings.end()) {
      text.settings.push_back(std::move(*setting));
    } else if (daemon::is_list_key(setting->first)) {
      earlier->second += '\n' + setting->second;
    } else {
      return options.wrong(shown(setting->first) + " is given twice");
    }
  }
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto number = client->keep_registration(std::move(text));
  if (!number) return ended(options, number.error());
  if (options.json()) {
    std::cout << line({{"number", *number}}) << '\n';
  } else {
    std::cout << *number << '\n';
  }
  return kDone;
}

int run_register_list(const Arguments& arguments) {
  Options options("register list", "[OPTION...]",
                  "List the registrations of a daemon. Those without a number are in the daemon's "
                  "file. The counters start with the daemon. Secrets are shown as ***.\n\n"
                  "With --json, `settings` has the settings as they were written. `values` has "
                  "them as numbers and booleans, with sizes in bytes and durations in seconds.");
  options.example("headrace register list --wide");
  options.prints_table();
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto registrations = client->kept_registrations();
  if (!registrations) return ended(options, registrations.error());
  if (options.json()) {
    Json rows = Json::array();
    for (const auto& row : *registrations) rows.push_back(registration_json(row));
    std::cout << line(rows) << '\n';
    return kDone;
  }
  Table rows({{"NUMBER"},
              {"TOPIC", Fit::kShrink},
              {"ACTION"},
              {"OFFERED", Fit::kDrop},
              {"ACTED"},
              {"FAILED"},
              {"DROPPED", Fit::kDrop},
              {"SETTINGS", Fit::kShrink},
              {"ERROR", Fit::kShrink}});
  for (const auto& row : *registrations) {
    rows.add({row.number == 0 ? "-" : std::to_string(row.number), cell(row.text.topic),
              cell(row.text.action), std::to_string(row.offered), std::to_string(row.acted),
              std::to_string(row.failed), std::to_string(row.dropped), cell(settings_of(row.text)),
              row.error.empty() ? "-" : printable(row.error, 300)});
  }
  std::cout << rows.text(options.wide());
  return kDone;
}

int run_register_remove(const Arguments& arguments) {
  Options options("register remove", "NUMBER|NAME [OPTION...]",
                  "Remove a registration from a daemon. NAME is its `name` or `durable` setting. "
                  "None of its actions starts afterwards.\n\n"
                  "Removing a durable registration deletes the events that wait for it. If there "
                  "are any, the command asks first.");
  options.example("headrace register remove 3");
  options.positional("number");
  options.add()("yes,y", "Delete waiting events without asking.");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto row = client->kept_registrations().and_then(
      [&](const auto& all) { return find_registration(all, options.text("number")); });
  if (!row) return ended(options, row.error());
  const auto durable = daemon::durable_name(row->text);
  if (!durable.empty() && !options.has("yes")) {
    const auto events = events_kept_for(*client, durable);
    if (!events) return ended(options, events.error());
    const auto deed = "remove " + cell(durable) + " and delete its waiting events (" + *events + ")";
    if (const auto code = events->empty() ? std::nullopt : confirm(options, deed)) return *code;
  }
  if (const auto removed = client->remove_registration(row->number); !removed) {
    return ended(options, removed.error());
  }
  if (options.json()) std::cout << line({{"removed", row->number}}) << '\n';
  return kDone;
}

}  // namespace headrace::cli
