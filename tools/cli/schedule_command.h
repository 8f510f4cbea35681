// What the files of `headrace schedule` share.
#pragma once

#include "headrace/schedules.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// `command`: the words by which it was called.
int run_schedule_set(const char* command, const Arguments& arguments);

// Prints all of it, or the error. The exit code.
int tell_schedule(const Options& options, const Result<ScheduleInfo>& info);

}  // namespace headrace::cli
