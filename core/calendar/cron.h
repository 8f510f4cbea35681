// Cron: the readings of a clock on the wall that a cron line names. It knows no zone. A value.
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
  // Bit 7 * W + D: weekday D (Sunday is 0) when it comes for the (W + 1)th time in a month.
  std::uint64_t weekdays = 0;
  bool either_day = false;  // one of `days` and `weekdays` is enough
  bool names_hour = false;
  bool is_periodic = false;      // its minute or its hour is a wildcard
  bool quartz_weekdays = false;  // weekday numbers beside a `?`, which Quartz counts differently

  // The first reading from `from` on, which is of the years 0 to 10000. None if no date fits.
  std::optional<std::chrono::local_seconds> first_from(std::chrono::local_seconds from) const;
};

}  // namespace headrace::calendar
