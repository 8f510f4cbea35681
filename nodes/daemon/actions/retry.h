// Trying again what failed for a reason that may pass: kUnreachable, kTimeout, kFull, kStore.
//
// On an action's thread; waits there, and ends soon after that is told to stop.
#pragma once

#include <functional>

#include "headrace/error.h"
#include "headrace/time.h"
#include "nodes/daemon/actions/action.h"
#include "nodes/daemon/key_values.h"

namespace headrace::daemon {

struct RetryPlan {
  unsigned attempts = 12;  // in all: six minutes, in which a server has restarted
  Millis backoff{1000};    // after the first; doubles, up to kLongestBackoff
};
inline constexpr Millis kLongestBackoff{60'000};

bool may_pass(Code code);

// `attempts` and `backoff`.
RetryPlan take_retry_plan(KeyValues& settings);

// `pause`: that which the other side asks for, if it does.
using Attempt = std::function<Result<void>(Millis& pause)>;

// The last attempt's result; kClosed if the action was stopped or replaced after one that another
// would have followed. `turn.trouble` is told why such an attempt failed. A pause that is asked for
// is kept, within the time that all pauses of the plan have together.
Result<void> retry(const RetryPlan& plan, const ActionTurn& turn, const Attempt& attempt);

}  // namespace headrace::daemon
