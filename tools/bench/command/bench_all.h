// The command `headrace bench all`.
#pragma once

#include "tools/cli/command.h"

namespace headrace::bench {

int run_headline_bench(const cli::Arguments& arguments);

}  // namespace headrace::bench
