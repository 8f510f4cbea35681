// Reads the fields of a cron line: [second] minute hour day-of-month month day-of-week. Pure.
//
// As in Debian's cron, a field that begins with `*` names nothing, also with a step: a day must fit
// either of the two fields of days if both name some, else both; `*/2` as hour names no hour.
// A line is periodic if its minute or hour begins with `*`, or says the same in other words: `0/15`
// is Quartz's spelling of `*/15`, and `0-23` is every hour.
#pragma once

#include "core/calendar/cron.h"
#include "core/calendar/text.h"
#include "headrace/error.h"

namespace headrace::calendar {

// kInvalid, also for a line that no date fits.
Result<Cron> parse_cron(Words fields);

}  // namespace headrace::calendar
