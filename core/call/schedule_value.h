// A schedule as --json and Python show it. A pure function.
#pragma once

#include "headrace/schedule.h"

namespace headrace {

// Durations are seconds. Of its job or event only the options that were given are named.
ParamSet schedule_value(const ScheduleInfo& info);

}  // namespace headrace
