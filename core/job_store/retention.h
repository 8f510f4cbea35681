// How long finished jobs are retained, unless their queue says otherwise.
#pragma once

#include <algorithm>
#include <cstdint>

#include "headrace/time.h"

namespace headrace::job {

struct Retention {
  Millis succeeded_age = std::chrono::hours{24};
  std::uint64_t succeeded_count = UINT64_MAX;
  Millis other_age = std::chrono::hours{24 * 7};  // Dead letters have no limit by default.
  // The owner's share of the memory and of the disk for the succeeded jobs of all queues together.
  std::uint64_t all_succeeded_count = UINT64_MAX;
  std::uint64_t all_succeeded_bytes = UINT64_MAX;
};

// Why a finished job was deleted.
enum class Deletion : std::uint8_t { kAge, kCount, kDisk, kMemory, kRemoval };
inline constexpr std::size_t kDeletions = 5;

// The smallest range that covers some job numbers.
struct NumberRange {
  std::uint64_t lowest = UINT64_MAX, highest = 0;

  void add(std::uint64_t job) {
    lowest = std::min(lowest, job);
    highest = std::max(highest, job);
  }
  bool covers(std::uint64_t job) const { return lowest <= job && job <= highest; }
  bool empty() const { return lowest > highest; }
};

// An ID that a caller made is remembered for this long after the job's end, whatever the retention.
inline constexpr std::chrono::minutes kIdKept{10};

}  // namespace headrace::job
