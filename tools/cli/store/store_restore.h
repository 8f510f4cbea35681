// `headrace store restore`: puts a backup in the place of a stopped node's data.
#pragma once

#include "tools/cli/command.h"

namespace headrace::cli {

int run_store_restore(const Arguments& arguments);

}  // namespace headrace::cli
