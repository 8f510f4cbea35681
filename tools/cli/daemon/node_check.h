// `headrace node --check`: finds what would keep a daemon from starting, without side effects.
#pragma once

#include "tools/cli/daemon/node_plan.h"

namespace headrace::cli {

// Prints the result, and what a reload would change if the daemon runs. Returns the exit code.
int check_node(const NodePlan& plan, const Options& options);

}  // namespace headrace::cli
