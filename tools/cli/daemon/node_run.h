// The life of a daemon: its start, its main loop and its shutdown.
#pragma once

#include "tools/cli/daemon/node_plan.h"
#include "tools/cli/log_options.h"

namespace headrace::cli {

// Runs until SIGINT or SIGTERM, and returns the exit code. `arguments` are those of `options`.
int run_daemon(const Arguments& arguments, const Options& options, NodePlan plan,
               LogWriter& writer);

}  // namespace headrace::cli
