// `headrace register`: what a daemon does with events, kept by it until removed.
#include <algorithm>
#include <charconv>
#include <iostream>

#include "core/base/utf8.h"
#include "headrace/topic.h"
#include "nodes/daemon/action_table.h"
#include "nodes/daemon/secrets.h"
#include "tools/cli/commands.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

std::string summary() {
  std::string text =
      "Lets a daemon act on each event of a topic or a pattern, until removed.\n"
      "KEY=VALUE: where=SELECTOR, phase=false for what it does not select, every=SECONDS,\n"
      "group=NAME, sink=true for events that a more specific topic was registered for too;\n"
      "count=N to end after N events that went well; name=NAME: replaces the one of that name, as\n"
      "the same words replace each other; and what the action takes:\n";
  for (const auto& kind : daemon::action_kinds()) {
    text.append("  ").append(kind.name).append(12 - kind.name.size(), ' ');
    text.append(kind.summary).append("\n");
  }
  return text.substr(0, text.size() - 1);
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

Json registration_json(const wire::KeptRegistration& row) {
  Json settings = Json::object();
  for (const auto& [key, value] : row.text.settings) settings[key] = value;
  return {{"number", row.number == 0 ? Json(nullptr) : Json(row.number)},
          {"topic", row.text.topic},
          {"action", row.text.action},
          {"settings", std::move(settings)},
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

}  // namespace

int run_register(const Arguments& arguments) {
  return dispatch("register", "Registrations that a daemon keeps, with an action for each event.",
                  {{"add", "act on the events of a topic", run_register_add},
                   {"list", "list them, with what became of their events", run_register_list},
                   {"remove", "remove one", run_register_remove}},
                  arguments);
}

int run_register_add(const Arguments& arguments) {
  Options options("register add", "TOPIC ACTION [KEY=VALUE...] [OPTION...]", summary());
  options.positional("topic");
  options.positional("action");
  options.rest("settings");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  wire::RegistrationText text{options.text("topic"), options.text("action"), {}};
  if (const auto good = TopicPattern::parse(text.topic); !good) {
    return options.wrong(daemon::without_secrets(good.error().message));
  }
  if (const auto good = daemon::find_action(text.action); !good) {
    return options.wrong(good.error().message);
  }
  for (const auto& argument : options.all("settings")) {
    auto setting = parse_setting(argument, text.settings.size() + 1);
    if (!setting) return options.wrong(setting.error().message);
    const bool twice =
        std::any_of(text.settings.begin(), text.settings.end(),
                    [&](const auto& other) { return other.first == setting->first; });
    if (twice) return options.wrong(shown(setting->first) + " is given twice");
    text.settings.push_back(std::move(*setting));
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
  Options options(
      "register list", "[OPTION...]",
      "Lists the registrations that a daemon keeps. Those without a number stand in its "
      "file.\nEvents are counted since it started.");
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
  std::vector<std::vector<std::string>> rows{
      {"NUMBER", "TOPIC", "ACTION", "OFFERED", "ACTED", "FAILED", "DROPPED", "SETTINGS", "ERROR"}};
  for (const auto& row : *registrations) {
    rows.push_back({row.number == 0 ? "-" : std::to_string(row.number), cell(row.text.topic),
                    cell(row.text.action), std::to_string(row.offered), std::to_string(row.acted),
                    std::to_string(row.failed), std::to_string(row.dropped),
                    cell(settings_of(row.text)),
                    row.error.empty() ? "-" : printable(row.error, 300)});
  }
  std::cout << table(rows);
  return kDone;
}

int run_register_remove(const Arguments& arguments) {
  Options options("register remove", "NUMBER [OPTION...]",
                  "Removes a registration from a daemon. None of its actions starts afterwards.");
  options.positional("number");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto text = options.text("number");
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size() || number == 0) {
    return options.wrong("invalid registration number " + shown(text));
  }
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (const auto removed = client->remove_registration(number); !removed) {
    return ended(options, removed.error());
  }
  return kDone;
}

}  // namespace headrace::cli
