// StoreClock: the clock for retry delays and retention. While the store is open, it follows the
// monotonic clock and ignores changes of the wall clock. The time for which the store was closed
// comes from the wall clock. It never goes back, and is valid on any machine that opens the store.
#pragma once

#include <algorithm>

#include "headrace/time.h"

namespace headrace::job {

using StoreTime = Micros;  // Equals the wall clock until that clock jumps.

class StoreClock final {
 public:
  // Both clocks at one moment. The store saves such a reading.
  struct Reading {
    StoreTime time{};
    WallTime wall{};
  };

  StoreClock() = default;
  StoreClock(const Reading& last, const Now& now)
      : opened_(now.mono), at_open_(last.time + std::max(closed_for(last, now), Micros{1})) {}

  StoreTime at(MonoTime now) const { return at_open_ + std::chrono::floor<Micros>(now - opened_); }
  Reading read(const Now& now) const { return {at(now.mono), now.wall}; }
  bool jumped_since(const Reading& last, const Now& now) const {
    return std::chrono::abs(now.wall - last.wall - (at(now.mono) - last.time)) > Millis{1000};
  }

 private:
  // A machine that has lost its time starts in 1970 or 2000. When its clock has been set since, the
  // difference is not the time for which the store was closed. A new store has no reading.
  static Micros closed_for(const Reading& last, const Now& now) {
    constexpr WallTime kYear2010{std::chrono::seconds{1'262'304'000}};
    const bool was_unset =
        last.time != StoreTime{} && last.wall < kYear2010 && now.wall >= kYear2010;
    return was_unset ? Micros{0} : now.wall - last.wall;
  }

  MonoTime opened_{};
  StoreTime at_open_{};
};

// When to check again for something that is due at `due` on an adjustable clock that shows `time`.
inline MonoTime wake_time(MonoTime now, Micros time, Micros due) {
  return now + (std::clamp<Micros>(due, time, time + Millis{2000}) - time);
}

}  // namespace headrace::job
