// The clock of the transport's own timers.
#pragma once

#include <algorithm>
#include <chrono>

#include "headrace/time.h"

namespace headrace::transport {

inline MonoTime steady_now() {
  return MonoTime{std::chrono::steady_clock::now().time_since_epoch()};
}

// Waits in whole milliseconds, never too short: a timer that fires early is asked for twice.
inline int wait_ms(Nanos at_most) {
  const auto bounded = std::clamp<Nanos>(at_most, Nanos{0}, std::chrono::hours(1));
  return static_cast<int>(std::chrono::ceil<Millis>(bounded).count());
}

}  // namespace headrace::transport
