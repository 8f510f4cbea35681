// The clock of the transport's own timers.
#pragma once

#include <algorithm>
#include <chrono>

#include "headrace/time.h"

namespace headrace::transport {

inline MonoTime steady_now() {
  return MonoTime{std::chrono::steady_clock::now().time_since_epoch()};
}

// Rounds a timeout up to whole milliseconds, because a wait that ends early must be repeated.
inline int wait_ms(Nanos at_most) {
  const auto bounded = std::clamp<Nanos>(at_most, Nanos{0}, std::chrono::hours(1));
  return static_cast<int>(std::chrono::ceil<Millis>(bounded).count());
}

}  // namespace headrace::transport
