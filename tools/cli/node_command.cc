// `headrace node`: a daemon.
#include "tools/cli/commands.h"
#include "tools/cli/log_options.h"
#include "tools/cli/node_leaving.h"
#include "tools/cli/node_options.h"
#include "tools/cli/node_plan.h"
#include "tools/cli/node_run.h"
#include "transport/file_limit.h"

namespace headrace::cli {

int run_node(const Arguments& arguments) {
  Options options("node", "[OPTION...]",
                  "Runs a node until SIGINT or SIGTERM; prints a line when it is ready, and where its data is.\n"
                  "SIGHUP has it read the registrations, queues and schedules of its file again.");
  declare_node(options);
  if (const auto code = options.parse(arguments)) return *code;
  auto plan = read_plan(options);
  if (!plan) return options.wrong(plan.error().message);
  LogWriter writer;
  if (const auto set = writer.apply(options); !set) return options.wrong(set.error().message);
  writer.set_node(plan->node.name);
  plan->log = writer.sink();
  transport::raise_file_limit();  // for its peers and clients
  if (options.has("retire")) return retire(*plan, options);
  return run_daemon(arguments, options, std::move(*plan), writer);
}

}  // namespace headrace::cli
