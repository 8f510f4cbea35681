// The command `headrace bench leaves`.
#pragma once

#include "tools/cli/command.h"

namespace headrace::bench {

int run_leaves_bench(const cli::Arguments& arguments);

}  // namespace headrace::bench
