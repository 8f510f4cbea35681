// The command `headrace bench workflows`.
#pragma once

#include "tools/cli/command.h"

namespace headrace::bench {

int run_workflows_bench(const cli::Arguments& arguments);

}  // namespace headrace::bench
