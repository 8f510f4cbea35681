// Parses a single time: 2027-01-01, optionally `t` or a space and 09:00[:00[.25]], and optionally
// z, utc, +01, +0100 or +01:00. A time without an offset is local to the given zone. Pure.
#pragma once

#include <string_view>

#include "core/calendar/zone.h"
#include "headrace/time.h"

namespace headrace::calendar {

// `text` must be in lower case, with single spaces. Truncates to microseconds. kInvalid.
Result<WallTime> parse_date_time(std::string_view text, const Zone& zone);

}  // namespace headrace::calendar
