// Schedules as text for people. Times are in the schedule's zone, with their offset; in UTC if this
// machine does not know the zone.
#pragma once

#include <string>
#include <vector>

#include "headrace/schedule.h"

namespace headrace::cli {

std::string schedules_text(const std::vector<ScheduleInfo>& all, bool wide);  // a row for each
std::string schedule_text(const ScheduleInfo& info);                          // all of one
std::string schedule_line(const ScheduleInfo& info);     // the state and the next time
std::string schedule_preview(const ScheduleInfo& info);  // that line, and some later times

}  // namespace headrace::cli
