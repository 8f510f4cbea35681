// How a daemon leaves the cluster: --hand-over and --retire. Both functions return an exit code.
#pragma once

#include "tools/cli/node_plan.h"

namespace headrace::cli {

// Transfers the node's jobs, and prints their number.
int hand_over(Node& node, const Options& options, Millis drain);

// Opens the node of a stopped daemon, and retires that node.
int retire(const NodePlan& plan, const Options& options);

}  // namespace headrace::cli
