// The commands of `headrace store` for a data directory that no node uses.
#pragma once

#include "tools/cli/command.h"

namespace headrace::cli {

int run_store_check(const Arguments& arguments);
int run_store_dump(const Arguments& arguments);
int run_store_repair(const Arguments& arguments);

}  // namespace headrace::cli
