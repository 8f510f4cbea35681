// `headrace bench`: measures Headrace on this machine, and what the machine could do.
#pragma once

#include "tools/cli/command.h"

namespace headrace::bench {

// As every command of the program. Starts processes, so call it before there is any thread.
int run_bench(const cli::Arguments& arguments);

// The subcommands that have a file of their own.
int run_headline_bench(const cli::Arguments& arguments);
int run_changes_bench(const cli::Arguments& arguments);
int run_gateway_bench(const cli::Arguments& arguments);
int run_jobs_bench(const cli::Arguments& arguments);
int run_leaves_bench(const cli::Arguments& arguments);
int run_neighbours_bench(const cli::Arguments& arguments);
int run_replicas_bench(const cli::Arguments& arguments);
int run_workflows_bench(const cli::Arguments& arguments);

}  // namespace headrace::bench
