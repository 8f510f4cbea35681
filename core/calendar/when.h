// When: one text of a schedule's `when`, read. In any letter case, with any blanks:
//   0 3 * * mon-fri, @daily     a cron line (cron_line.h)
//   weekly mon 03:00            words for one (phrase.h)
//   every 5m, @every 5m         an interval
//   at 2027-01-01 09:00         one time (date_time.h)
#pragma once

#include <string_view>
#include <variant>

#include "core/calendar/cron.h"
#include "core/calendar/zone.h"
#include "headrace/time.h"

namespace headrace::calendar {

inline constexpr Millis kShortestInterval{10};  // a firing may be that late

// 1970 plus `phase` plus any multiple of `length`.
struct Interval {
  Micros length, phase;
};

using When = std::variant<Cron, Interval, WallTime>;

// kInvalid says what is wrong and a form that is right, but does not repeat the whole text.
Result<When> parse_when(std::string_view text, const Zone& zone, WallTime anchor);

}  // namespace headrace::calendar
