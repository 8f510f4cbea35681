// How a daemon leaves the cluster: --hand-over and --retire. An int is an exit code.
#pragma once

#include "tools/cli/daemon/node_plan.h"

namespace headrace::cli {

// Transfers the node's jobs, and prints their number.
int hand_over(Node& node, const Options& options, Millis drain);

// Prints a warning unless `jobs` is 0.
void warn_of_lost_results(std::uint64_t jobs);
void print_handed_over(const Options& options, std::uint64_t jobs, bool retired);

// Retires the node of a data directory. If its daemon runs, asks the daemon. Otherwise opens the
// node as at its last start, except for the options that were given.
int retire(NodePlan plan, const Options& options);

}  // namespace headrace::cli
