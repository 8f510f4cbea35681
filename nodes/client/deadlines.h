// The deadlines of a client's calls, by the real clock.
#pragma once

#include <algorithm>
#include <chrono>

#include "headrace/time.h"
#include "nodes/threads/clock.h"

namespace headrace::client {

inline constexpr Millis kLongestTimeout = std::chrono::hours(24 * 365);  // what the clock can add
inline constexpr Millis kAnswerTime{5000};  // for a node to answer after a call's patience

inline MonoTime end_of(Millis timeout) {
  return runtime::mono_now() + std::clamp(timeout, Millis{0}, kLongestTimeout);
}

}  // namespace headrace::client
