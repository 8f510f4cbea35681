// A job's end is waited for in rounds, so that the wait outlives the owner's restart and a failure of
// the store.
#pragma once

#include <optional>

#include "core/call/answers.h"
#include "headrace/error.h"
#include "headrace/job.h"
#include "headrace/time.h"

namespace headrace::runtime {

inline constexpr Millis kRound{10'000};

// Of a call about one job.
Result<JobInfo> to_info(Result<Answer> answer);

// After how long the next round begins. Nothing: there is none, and `info` is the answer.
std::optional<Millis> next_round(const Result<JobInfo>& info);

}  // namespace headrace::runtime
