// Reads the fields of a cron line: [second] minute hour day-of-month month day-of-week. Pure.
//
// As in Debian's cron, a field that begins with `*` names nothing, also with a step: a day must fit
// either of the two fields of days if both name some, else both; `*/2` as hour names no hour.
#pragma once

#include "core/calendar/cron.h"
#include "core/calendar/text.h"
#include "headrace/error.h"

namespace headrace::calendar {

// kInvalid, also for a line that no date fits.
Result<Cron> parse_cron(Words fields);

}  // namespace headrace::calendar
