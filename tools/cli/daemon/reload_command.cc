// `headrace reload`: makes a daemon apply its configuration file.
#include <algorithm>
#include <iostream>

#include "core/base/utf8.h"
#include "tools/cli/commands.h"
#include "tools/cli/daemon/reload_client.h"
#include "tools/cli/reach.h"

namespace headrace::cli {

int run_reload(const Arguments& arguments) {
  Options options(
      "reload", "[OPTION...]",
      "Make a running daemon read its configuration file again, and print what has changed. If "
      "the file is invalid, nothing changes and the exit code is 1.\n\n"
      "A reload applies registrations, consumers, queues, schedules, and the keys log-level, "
      "log-format, drain and set. Running jobs continue. The output names each change that needs "
      "a restart. To see the changes first, run \"headrace node --config FILE --check\".");
  options.reaches_node();
  options.example("headrace reload");
  if (const auto code = options.parse(arguments)) return *code;
  const auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto report = ask_reload(*client, false);
  if (!report) return failure(report.error());
  if (!report->error.empty()) return failure({Code::kInvalid, report->error});
  if (options.json()) {
    std::cout << line(reload_json(*client, *report)) << '\n';
  } else {
    std::cout << printable(client->node_name() + " reloaded " + report->file)
              << (report->changes.empty() ? ": nothing has changed\n" : ":\n")
              << reload_lines(*report);
  }
  const bool failed = std::ranges::any_of(report->changes, [](const auto& change) {
    return change.effect == daemon::ReloadChange::kFailed;
  });
  return failed ? kFailure : kDone;
}

}  // namespace headrace::cli
