// Converts local times, called readings, to instants across daylight saving changes. Pure.
//
// A time with a fixed hour is due when the clock first shows that time or a later one: at the end
// of a skipped hour, and in the first pass of a repeated hour. A cron line without a fixed hour is
// due whenever the clock matches: never in a skipped hour, and in both passes of a repeated hour. A
// periodic line with hours, such as `*/10 0-6 * * *`, is due by either rule, so it never pauses.
#pragma once

#include <chrono>
#include <optional>

#include "core/calendar/cron.h"
#include "core/calendar/zone.h"
#include "headrace/time.h"

namespace headrace::calendar {

// All calendar times are at or after kFirstTime, and before kEndOfTimes.
inline constexpr std::chrono::sys_seconds kFirstTime =
    std::chrono::sys_days{std::chrono::year{1} / 1 / 1};
inline constexpr std::chrono::sys_seconds kEndOfTimes =
    std::chrono::sys_days{std::chrono::year{10'000} / 1 / 1};

WallTime first_showing(const Zone& zone, std::chrono::local_time<Micros> reading);

// The first due time at or after `from` (kFirstTime to kEndOfTimes). May exceed kEndOfTimes.
std::optional<std::chrono::sys_seconds> first_due(const Cron& cron, const Zone& zone,
                                                  std::chrono::sys_seconds from);

}  // namespace headrace::calendar
