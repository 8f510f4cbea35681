// Converts a schedule to the values that --json and Python show. A pure function.
#pragma once

#include "headrace/schedule.h"

namespace headrace {

// Durations are seconds. The job or event lists only the options that were given.
ParamSet schedule_value(const ScheduleInfo& info);

}  // namespace headrace
