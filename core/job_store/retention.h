// How long jobs are kept when they have ended.
#pragma once

#include <cstdint>

#include "headrace/time.h"

namespace headrace::job {

struct Retention {
  Millis succeeded_age = std::chrono::hours{24};
  std::uint64_t succeeded_count = 250'000;
  Millis other_age = std::chrono::hours{24 * 7};
};

// After its end, for which a caller's id names its job, however short the history is.
inline constexpr std::chrono::minutes kIdKept{10};

}  // namespace headrace::job
