// When: one parsed `when` expression of a schedule. Letter case and extra spaces are ignored.
//   0 3 * * mon-fri, @daily     a cron line (cron_line.h)
//    weekly mon 03:00            a phrase for a cron line (phrase.h)
//   every 5m, @every 5m         an interval
//   at 2027-01-01 09:00         one time (date_time.h)
#pragma once

#include <string_view>
#include <variant>

#include "core/calendar/cron.h"
#include "core/calendar/zone.h"
#include "headrace/time.h"

namespace headrace::calendar {

inline constexpr Millis kShortestInterval{10};  // A firing may be this late.

// Fires at the Unix epoch plus `phase` plus any multiple of `length`.
struct Interval {
  Micros length, phase;
};

using When = std::variant<Cron, Interval, WallTime>;

// The message of kInvalid names the fault and a valid form, but does not repeat the whole text.
Result<When> parse_when(std::string_view text, const Zone& zone, WallTime anchor);

}  // namespace headrace::calendar
