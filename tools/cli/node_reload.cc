#include "tools/cli/node_reload.h"

#include <algorithm>

#include "tools/cli/node_declarations.h"
#include "tools/cli/node_options.h"

namespace headrace::cli {

namespace {

// What is new, has another value, or stands there no more.
std::vector<daemon::FileOption> changed(const std::vector<daemon::FileOption>& before,
                                        const std::vector<daemon::FileOption>& after) {
  std::vector<daemon::FileOption> found;
  const auto add_others = [&found](const auto& of, const auto& than, bool by_value) {
    for (const auto& option : of) {
      const bool same = std::any_of(than.begin(), than.end(), [&](const auto& other) {
        return other.name == option.name && (!by_value || other.values == option.values);
      });
      if (!same) found.push_back(option);
    }
  };
  add_others(after, before, true);
  add_others(before, after, false);
  return found;
}

bool are_alike(const std::vector<daemon::Declared>& some,
               const std::vector<daemon::Declared>& others) {
  const auto same_setting = [](const auto& a, const auto& b) {
    return a.key == b.key && a.text == b.text;
  };
  return std::ranges::equal(some, others, [&](const auto& a, const auto& b) {
    return a.topic == b.topic && a.action == b.action &&
           std::ranges::equal(a.settings, b.settings, same_setting);
  });
}

}  // namespace

void read_again(const Arguments& arguments, const daemon::NodeFile& first, daemon::Daemon& daemon,
                const Node& node, const Log& log) {
  Options options("node", "", "");
  declare_node(options);
  if (options.parse(arguments)) return;  // it was taken before
  if (!options.has("config")) {
    return log(LogCode::warning("daemon.no_config_file"),
               "SIGHUP: there is no file to read again; the option --config names one");
  }
  auto file = read_config(options);
  if (!file) {
    return log(LogCode::warning("daemon.config_invalid"),
               file.error().message + "; the configuration is unchanged");
  }
  for (const auto& option : changed(first.options, file->options)) {
    log(LogCode::warning("daemon.restart_needed"),
        option.where + option.name + " has changed; restart the daemon to apply the change");
  }
  if (!are_alike(first.consumers, file->consumers))
    log(LogCode::warning("daemon.restart_needed"),
        "[[consume]] has changed; restart the daemon to apply the change");
  if (!are_alike(first.relays, file->relays))
    log(LogCode::warning("daemon.restart_needed"),
        "[[relay]] has changed; restart the daemon to apply the change");
  if (const auto declared = declare_queues(node, *file, options.has("set"), log); !declared)
    log(LogCode::warning("daemon.config_not_applied"), declared.error().message);
  if (const auto declared = declare_schedules(node, options, *file, log); !declared)
    log(LogCode::warning("daemon.config_not_applied"), declared.error().message);
  daemon.declare_anew(std::move(file->registrations));
}

}  // namespace headrace::cli
