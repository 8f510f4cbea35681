// `headrace settings`: shared records, through a running node.
#include <iostream>

#include "core/queue/queue_table.h"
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
  Options options("settings list", "[OPTION...]", "List the settings that all nodes share.");
  options.add()("prefix", po::value<std::string>()->default_value("")->value_name("TEXT"),
                "List only the names that begin with TEXT. Headrace's own settings begin with $.");
  options.prints_table();
  options.reaches_node();
  options.example("headrace settings list --prefix render.");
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
  Table rows({{"NAME"}, {"VERSION", Fit::kDrop}, {"VALUE", Fit::kShrink}});
  for (const auto& setting : *settings) {
    rows.add({setting.name, std::to_string(setting.version), shown_value(setting.value)});
  }
  std::cout << rows.text(options.wide());
  return kDone;
}

int run_get(const Arguments& arguments) {
  Options options("settings get", "NAME [OPTION...]", "Print the value of a setting.");
  options.example("headrace settings get render.samples");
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
                  "Change a setting on all nodes. NAME=TEXT stores a string, and so does NAME TEXT "
                  "as two words. NAME:=JSON stores a number or any other JSON value. NAME@FILE and "
                  "NAME:=@FILE read the value from a file.");
  options.example("headrace settings set render.samples:=128");
  options.example("headrace settings set render.engine cycles");
  options.positional("name=text");
  options.rest("word");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  auto assignment = options.text("name=text");
  if (const auto words = options.all("word"); !words.empty()) {
    if (words.size() > 1 || assignment.find('=') != std::string::npos) {
      return options.wrong("give one setting, and put a text with spaces in quotes");
    }
    assignment += "=" + words.front();
  }
  const auto given = parse_params({assignment});
  if (!given) return options.wrong(given.error().message);
  if (given->size() != 1) return options.wrong("give one setting, as NAME=TEXT or NAME:=JSON");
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
  Options options("settings remove", "NAME [OPTION...]", "Remove a setting from all nodes.");
  options.example("headrace settings remove render.samples");
  options.positional("name");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto name = options.text("name");
  if (const auto good = check_setting_name(name); !good) return options.wrong(good.error().message);
  // That command protects the waiting jobs.
  if (name.starts_with(job::kQueueRecords))
    return options.wrong("this setting is a queue; run `headrace queue remove " +
                         name.substr(job::kQueueRecords.size()) + '`');
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (const auto gone = client->remove_setting(name); !gone) return ended(options, gone.error());
  std::cout << (options.json() ? line({{"name", name}}) : "removed " + name) << '\n';
  return kDone;
}

}  // namespace

int run_settings(const Arguments& arguments) {
  return dispatch("settings", "Read and change the settings that all nodes of the cluster share.",
                  {{"list", "list the settings", run_list},
                   {"get", "print the value of a setting", run_get, {"show"}},
                   {"set", "create or change a setting", run_set},
                   {"remove", "remove a setting", run_remove, {"unset"}}},
                  arguments, {"headrace settings set render.samples:=128"});
}

}  // namespace headrace::cli
