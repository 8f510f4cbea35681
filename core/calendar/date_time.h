// Reads one time: 2027-01-01, then perhaps `t` or a blank and 09:00[:00[.25]], then perhaps z, utc,
// +01, +0100 or +01:00. Without these last it is a time of the zone. Pure.
#pragma once

#include <string_view>

#include "core/calendar/zone.h"
#include "headrace/time.h"

namespace headrace::calendar {

// Of small letters and single blanks. Digits behind the microseconds are dropped. kInvalid.
Result<WallTime> parse_date_time(std::string_view text, const Zone& zone);

}  // namespace headrace::calendar
