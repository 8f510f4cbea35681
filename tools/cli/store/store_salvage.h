// `headrace store salvage`: adds the unfinished jobs of a replica that was set aside to its set.
#pragma once

#include "tools/cli/command.h"

namespace headrace::cli {

int run_store_salvage(const Arguments& arguments);

}  // namespace headrace::cli
