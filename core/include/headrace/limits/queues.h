// The limits of queues and of moving jobs between owners.
#pragma once

#include <cstddef>

namespace headrace::limits {

// A queue that has jobs has a window with each consumer.
inline constexpr std::size_t kQueues = 256;
// An owner reports the job counts of this many queues, the longest first, to the other owners. Each
// report costs them a sync, so it must stay small.
inline constexpr std::size_t kBacklogQueues = 32;
inline constexpr std::size_t kQueuePatterns = 64;     // Per queue.
inline constexpr std::size_t kQueueTopics = 1'000;    // Per queue, with up to 5 kB of statistics.
inline constexpr std::size_t kParcelBytes = 1 << 20;  // A transfer batch, unless it has one job.

}  // namespace headrace::limits
