// StoreClock: the time by which retries wait and the history ages. While the store is open it goes with
// the monotonic clock, whatever is done to the one on the wall; for the time in which it was closed there
// is only the wall to ask. It never goes back, and means the same on any machine that opens the store.
#pragma once

#include <algorithm>

#include "headrace/time.h"

namespace headrace::job {

using StoreTime = Micros;  // that of the wall, until this jumps

class StoreClock final {
 public:
  // Both clocks at one moment: what a store keeps of it.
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

// When to look again at what is due at `due` by a clock that shows `time`, and may be set meanwhile.
inline MonoTime wake_time(MonoTime now, Micros time, Micros due) {
  return now + (std::clamp<Micros>(due, time, time + Millis{2000}) - time);
}

}  // namespace headrace::job
