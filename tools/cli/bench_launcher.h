// `headrace bench` executes the program `headrace-bench`, which is in the folder of `headrace`.
#pragma once

#include "tools/cli/help_page.h"

namespace headrace::cli {

// Replaces this process with `headrace-bench`. During all_help_pages(), collects its pages instead.
int launch_bench(const Arguments& arguments);

// For `headrace-bench`: runs `benchmarks`, or prints their pages if launch_bench() asks for those.
int serve_launcher(const Arguments& arguments, const Program& benchmarks);

}  // namespace headrace::cli
