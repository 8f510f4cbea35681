// Nodes and clients wait for a job's result in rounds, so that the wait outlives a restart of the
// owner and a failure of the store.
#pragma once

#include <optional>

#include "headrace/error.h"
#include "headrace/job.h"
#include "headrace/time.h"

namespace headrace::call {

inline constexpr Millis kPauseAfterFailedRound{100};

// The pause before the next round. Empty if the wait is over, and `info` is its answer.
inline std::optional<Millis> next_round(const Result<JobInfo>& info) {
  if (info) return is_terminal(info->state) ? std::nullopt : std::optional(Millis{0});
  switch (info.error().code) {
    case Code::kTimeout: return Millis{0};
    case Code::kUnreachable:
    case Code::kStore: return kPauseAfterFailedRound;
    default: return std::nullopt;
  }
}

}  // namespace headrace::call
