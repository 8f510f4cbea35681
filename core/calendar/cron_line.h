// Parses the fields of a cron line: [second] minute hour day-of-month month day-of-week. Pure.
//
// As in Debian's cron, a field that begins with `*` counts as unrestricted, even with a step. So
// the hour `*/2` names no hour. If both day fields are restricted, a day must match one of them,
// and otherwise both. A line is periodic if its minute or hour begins with `*` or means the same:
// `0/15` is Quartz's spelling of `*/15`, and `0-23` is every hour.
#pragma once

#include "core/calendar/cron.h"
#include "core/calendar/text.h"
#include "headrace/error.h"

namespace headrace::calendar {

// Returns kInvalid for a malformed line, and for a line that matches no date.
Result<Cron> parse_cron(Words fields);

}  // namespace headrace::calendar
