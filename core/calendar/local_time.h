// From the readings of a zone's clocks to instants, where clocks are set forwards and back. Pure.
//
// A time that names its hour is due when the clocks first show it or something later: at the end of
// a gap, and in the first of two equal hours. A cron line that names no hour is due whenever the
// clocks show what it says: not in a gap, and in both of two equal hours. A periodic line that
// names hours, such as `*/10 0-6 * * *`, is due by either rule, so it never pauses.
#pragma once

#include <chrono>
#include <optional>

#include "core/calendar/cron.h"
#include "core/calendar/zone.h"
#include "headrace/time.h"

namespace headrace::calendar {

// Calendars have times from the one until before the other.
inline constexpr std::chrono::sys_seconds kFirstTime =
    std::chrono::sys_days{std::chrono::year{1} / 1 / 1};
inline constexpr std::chrono::sys_seconds kEndOfTimes =
    std::chrono::sys_days{std::chrono::year{10'000} / 1 / 1};

WallTime first_showing(const Zone& zone, std::chrono::local_time<Micros> reading);

// From `from` on, which is kFirstTime to kEndOfTimes. What it finds may lie behind the latter.
std::optional<std::chrono::sys_seconds> first_due(const Cron& cron, const Zone& zone,
                                                  std::chrono::sys_seconds from);

}  // namespace headrace::calendar
