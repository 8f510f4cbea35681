// Cron: the local times that a cron line matches. A value type that knows no time zone.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace headrace::calendar {

// Each set has bit N for the value N.
struct Cron {
  static constexpr unsigned kLastDay = 0;   // in `days`
  static constexpr unsigned kLastWeek = 5;  // in `weekdays`

  std::uint64_t seconds = 0, minutes = 0, hours = 0, days = 0, months = 0;
  // Bit 7 * W + D stands for the (W + 1)th occurrence of weekday D (Sunday is 0) in a month.
  std::uint64_t weekdays = 0;
  bool either_day = false;  // A match in either `days` or `weekdays` is enough.
  bool names_hour = false;
  bool is_periodic = false;      // The minute or the hour is a wildcard.
  bool quartz_weekdays = false;  // weekday numbers beside a `?`, which Quartz counts differently

  // The first match at or after `from`, whose year must be 0 to 10000. Empty if no date matches.
  std::optional<std::chrono::local_seconds> first_from(std::chrono::local_seconds from) const;
};

}  // namespace headrace::calendar
