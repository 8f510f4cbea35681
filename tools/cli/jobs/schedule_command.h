// What the files of `headrace schedule` share.
#pragma once

#include "headrace/schedules.h"
#include "tools/cli/json.h"
#include "tools/cli/options.h"

namespace headrace::cli {

int run_schedule_set(const Arguments& arguments);

Json schedule_run_json(const ScheduleRun& run);

// Prints the schedule as JSON or with `as_text`, or else the error. Returns the exit code.
int tell_schedule(const Options& options, const Result<ScheduleInfo>& info,
                  std::string (*as_text)(const ScheduleInfo&));

}  // namespace headrace::cli
