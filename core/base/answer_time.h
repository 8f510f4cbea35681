// A timeout limits the wait for something to happen. A node that is only asked for the current
// state gets at least a second to answer, even if the timeout is 0.
#pragma once

#include <algorithm>

#include "headrace/time.h"

namespace headrace {

inline constexpr Millis kLeastAnswerTime{1000};

// Marks a timeout of up to an hour that no user has chosen. It then counts from the last progress
// of the call or its answer. Pass the result only to a CallTarget or to the functions below.
constexpr Millis from_progress(Millis timeout) {
  return timeout <= std::chrono::hours{1} ? Millis::min() + timeout : timeout;
}
constexpr bool is_from_progress(Millis timeout) {
  return timeout > Millis::min() && timeout <= from_progress(std::chrono::hours{1});
}
constexpr Millis length_of(Millis timeout) {
  return is_from_progress(timeout) ? timeout - Millis::min() : timeout;
}

// The timeout of a call that waits for nothing but its answer.
constexpr Millis time_to_answer(Millis timeout) {
  return std::max(length_of(timeout), kLeastAnswerTime);
}

}  // namespace headrace
