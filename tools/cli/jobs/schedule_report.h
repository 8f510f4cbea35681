// Formats schedules as human-readable text. Times are in the schedule's zone, with their offset, or
// in UTC if this machine does not know the zone.
#pragma once

#include <string>
#include <vector>

#include "headrace/schedule.h"

namespace headrace::cli {

std::string schedules_text(const std::vector<ScheduleInfo>& all, bool wide);  // A row for each.
std::string schedule_text(const ScheduleInfo& info);                          // All details.
std::string schedule_line(const ScheduleInfo& info);     // The state and the next time.
std::string schedule_preview(const ScheduleInfo& info);  // That line, and some later times.

}  // namespace headrace::cli
