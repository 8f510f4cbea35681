// The commands that describe the whole program, from the help pages of its commands.
#pragma once

#include "tools/cli/help_page.h"

namespace headrace::cli {

int run_completion(const Arguments& arguments, const Program& program);
int run_manual(const Arguments& arguments, const Program& program);

}  // namespace headrace::cli
