// `headrace node`: a daemon.
#include "core/store/backup_mark.h"
#include "nodes/runtime/start_checks.h"
#include "tools/cli/commands.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/daemon/node_check.h"
#include "tools/cli/daemon/node_leaving.h"
#include "tools/cli/daemon/node_options.h"
#include "tools/cli/daemon/node_plan.h"
#include "tools/cli/daemon/node_run.h"
#include "tools/cli/log_options.h"
#include "transport/system/file_limit.h"

namespace headrace::cli {

int run_node(const Arguments& arguments) {
  Options options("node", "[OPTION...]",
                  "Run a daemon: a node that stores jobs and durable events in a data directory. The daemon prints "
                  "a line when it is ready, logs to standard error, and stops on SIGINT or SIGTERM.\n\n"
                  "To apply changes in the file, run \"headrace reload\" or send SIGHUP.");
  declare_node(options);
  options.example("headrace node --name anvil --data /var/lib/headrace --lan");
  options.example("headrace node --config /etc/headrace/node.toml --check");
  if (const auto code = options.parse(arguments)) return *code;
  auto plan = read_plan(options);
  if (!plan) return options.wrong(plan.error().message);
  if (const auto safe = check_authority(*plan); !safe && !options.has("retire")) return failure(safe.error());
  if (options.has("check")) return check_node(*plan, options);
  LogWriter writer;
  if (const auto set = writer.apply(options); !set) return options.wrong(set.error().message);
  writer.set_node(plan->node.name);
  plan->log = writer.sink();
  if (const auto good = runtime::check_is_no_backup(plan->data);
      !good && !plan->node.moved && !plan->node.force) {
    if (const auto code = confirm_harm(options, good.error(), "start on this backup")) return *code;
    unmark_unused_backup(plan->data);
  }
  transport::raise_file_limit();  // for its peers and clients
  if (options.has("retire")) return retire(std::move(*plan), options);
  return run_daemon(arguments, options, std::move(*plan), writer);
}

}  // namespace headrace::cli
