// Internal to headrace/asio.h: notices a wait that a job's coroutine may have started through another
// executor. Such a wait does not know its job, and so cannot lend that job's slot.
#pragma once

#include <vector>

#include "headrace/jobs.h"

namespace headrace::runtime {

inline constexpr Millis kSuspectWaitsAfter{5'000};
// Logs a warning if `awaited` cannot start until one of the `running` jobs ends. Does not block.
void warn_if_holding_up(const std::vector<DeferredJob>& running, const JobHandle& awaited);

}  // namespace headrace::runtime
