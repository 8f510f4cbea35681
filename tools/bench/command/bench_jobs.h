// The command `headrace bench jobs`.
#pragma once

#include "tools/cli/command.h"

namespace headrace::bench {

int run_jobs_bench(const cli::Arguments& arguments);

}  // namespace headrace::bench
