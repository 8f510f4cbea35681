// `headrace host`, which takes hosts out of service.
#pragma once

#include "tools/cli/command.h"

namespace headrace::cli {

int run_host(const Arguments& arguments);

// `headrace members remove`, which does the same as `headrace host forget`.
int run_members_remove(const Arguments& arguments);

}  // namespace headrace::cli
