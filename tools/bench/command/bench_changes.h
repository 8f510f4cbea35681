// The command `headrace bench changes`.
#pragma once

#include "tools/cli/command.h"

namespace headrace::bench {

int run_changes_bench(const cli::Arguments& arguments);

}  // namespace headrace::bench
