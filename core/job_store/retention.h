// How long finished jobs are retained, unless their queue says otherwise.
#pragma once

#include <cstdint>

#include "headrace/time.h"

namespace headrace::job {

struct Retention {
  Millis succeeded_age = std::chrono::hours{24};
  std::uint64_t succeeded_count = 250'000;
  Millis other_age = std::chrono::hours{24 * 7};
};

// An ID that a caller made is remembered for this long after the job's end, whatever the retention.
inline constexpr std::chrono::minutes kIdKept{10};

}  // namespace headrace::job
