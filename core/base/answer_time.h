// A timeout limits the wait for something to happen. A node that is only asked for the current
// state gets at least a second to answer, even if the timeout is 0.
#pragma once

#include <algorithm>

#include "headrace/time.h"

namespace headrace {

inline constexpr Millis kLeastAnswerTime{1000};

// The timeout of a call that waits for nothing but its answer.
constexpr Millis time_to_answer(Millis timeout) { return std::max(timeout, kLeastAnswerTime); }

}  // namespace headrace
