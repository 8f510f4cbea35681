// Words for cron lines. Pure.
//   hourly :15[:30]      daily 03:00[:30]      weekly mon 03:00      monthly 15 03:00
//   yearly 03-01 03:00   yearly mar 1 03:00    and each with @ before it
// `at` and `on` may stand between. Without a time it is 00:00; the first word alone is its period's
// beginning, where a week begins with Sunday. Days are fields of a cron line: mon-fri, 1,15, last.
#pragma once

#include "core/calendar/cron.h"
#include "core/calendar/text.h"
#include "headrace/error.h"

namespace headrace::calendar {

// None if the first word, which must be there, begins no phrase. kInvalid.
std::optional<Result<Cron>> parse_phrase(Words words);

}  // namespace headrace::calendar
