// `headrace settings`: shared records, through a running node.
#include <iostream>

#include "core/settings/settings_table.h"
#include "tools/cli/commands.h"
#include "tools/cli/inputs.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

Json setting_json(const Setting& setting) {
  return {{"name", setting.name},
          {"value", cli::to_json(setting.value)},
          {"version", setting.version},
          {"node", setting.node.hex()}};
}

// Texts as they are, anything else as JSON.
std::string shown_value(const Value& value) {
  const auto json = cli::to_json(value);
  return json.is_string() ? cell(json.get<std::string>()) : line(json);
}

int run_list(const Arguments& arguments) {
  Options options("settings list", "[OPTION...]", "Lists the settings that all nodes share.");
  options.add()("prefix", po::value<std::string>()->default_value("")->value_name("TEXT"),
                "only those whose names begin so; Headrace's own begin with $");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto settings = client->list_settings(options.text("prefix"));
  if (!settings) return ended(options, settings.error());
  if (options.json()) {
    Json rows = Json::array();
    for (const auto& setting : *settings) rows.push_back(setting_json(setting));
    std::cout << line(rows) << '\n';
    return kDone;
  }
  std::vector<std::vector<std::string>> rows{{"NAME", "VERSION", "VALUE"}};
  for (const auto& setting : *settings) {
    rows.push_back({setting.name, std::to_string(setting.version), shown_value(setting.value)});
  }
  std::cout << table(rows);
  return kDone;
}

int run_get(const Arguments& arguments) {
  Options options("settings get", "NAME [OPTION...]", "Prints the value of a setting.");
  options.positional("name");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto name = options.text("name");
  if (const auto good = check_setting_name(name); !good) return options.wrong(good.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto setting = client->get_setting(name);
  if (!setting) return ended(options, setting.error());
  std::cout << (options.json() ? line(setting_json(*setting)) : shown_value(setting->value)) << '\n';
  return kDone;
}

int run_set(const Arguments& arguments) {
  Options options("settings set", "NAME=TEXT|NAME:=JSON [OPTION...]",
                  "Sets a setting for all nodes: to a text, or with := to any other value.");
  options.positional("name=text");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto given = parse_params({options.text("name=text")});
  if (!given) return options.wrong(given.error().message);
  const auto& [name, value] = *given->begin();
  if (const auto good = check_setting_name(name); !good) return options.wrong(good.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (const auto set = client->set_setting(name, value); !set) return ended(options, set.error());
  if (options.json()) {
    std::cout << line({{"name", name}, {"value", cli::to_json(value)}}) << '\n';
  } else {
    std::cout << name << " is " << shown_value(value) << '\n';
  }
  return kDone;
}

int run_remove(const Arguments& arguments) {
  Options options("settings remove", "NAME [OPTION...]", "Removes a setting for all nodes.");
  options.positional("name");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto name = options.text("name");
  if (const auto good = check_setting_name(name); !good) return options.wrong(good.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (const auto gone = client->remove_setting(name); !gone) return ended(options, gone.error());
  std::cout << (options.json() ? line({{"name", name}}) : "removed " + name) << '\n';
  return kDone;
}

}  // namespace

int run_settings(const Arguments& arguments) {
  return dispatch("settings", "Settings that all nodes share.",
                  {{"list", "list them", run_list},
                   {"get", "print one", run_get},
                   {"set", "set one", run_set},
                   {"remove", "remove one", run_remove}},
                  arguments);
}

}  // namespace headrace::cli
