// Durations and two kinds of time that never mix. WallTime is calendar time, which Headrace shows
// and stores. Nodes compare their wall clocks only to report the skew. MonoTime is monotonic and
// drives leases, probes and flow control. Code in core/ reads neither clock: it is given the time.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "headrace/error.h"

namespace headrace {

using Millis = std::chrono::milliseconds;
using Micros = std::chrono::microseconds;
using Nanos = std::chrono::nanoseconds;

// The tag type of the monotonic clock. It deliberately has no now().
struct MonoClock {
  using duration = Nanos;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<MonoClock>;
  static constexpr bool is_steady = true;
};
using MonoTime = MonoClock::time_point;
inline constexpr MonoTime kNever = MonoTime::max();

// Microseconds since the Unix epoch, UTC.
using WallTime = std::chrono::sys_time<Micros>;

// One moment, read from both clocks.
struct Now {
  MonoTime mono{};
  WallTime wall{};
};

// Formats a time as RFC 3339 in UTC with microseconds, for example "2026-11-30T12:00:00.000000Z".
std::string format_rfc3339(WallTime time);
// Parses RFC 3339 with 0 to 9 fractional digits and either 'Z' or an offset. Otherwise kInvalid.
Result<WallTime> parse_rfc3339(std::string_view text);

}  // namespace headrace
