// A job's end is waited for in rounds, so that the wait outlives the owner's restart and a failure of
// the store.
#pragma once

#include "core/call/answers.h"
#include "core/call/wait_rounds.h"
#include "headrace/error.h"
#include "headrace/job.h"
#include "headrace/time.h"

namespace headrace::runtime {

inline constexpr Millis kRound{10'000};

// Of a call about one job.
Result<JobInfo> to_info(Result<Answer> answer);

}  // namespace headrace::runtime
