// Parses the phrases that stand for cron lines. Pure.
//   hourly :15[:30]      daily 03:00[:30]      weekly mon 03:00      monthly 15 03:00
//   yearly 03-01 03:00   yearly mar 1 03:00    and each with @ before it
// The words `at` and `on` are ignored. The default time is 00:00. The first word alone means the
// start of its period, and weeks start on Sunday. Days are cron fields: mon-fri, 1,15, last.
#pragma once

#include "core/calendar/cron.h"
#include "core/calendar/text.h"
#include "headrace/error.h"

namespace headrace::calendar {

// `words` must not be empty. Returns nothing if the first word begins no phrase. kInvalid.
std::optional<Result<Cron>> parse_phrase(Words words);

}  // namespace headrace::calendar
