// The command `headrace bench replicas`.
#pragma once

#include "tools/cli/command.h"

namespace headrace::bench {

int run_replicas_bench(const cli::Arguments& arguments);

}  // namespace headrace::bench
