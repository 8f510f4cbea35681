// The limits of queues and of moving jobs between owners.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

// Queues. One that has jobs has a window with each consumer.
inline constexpr std::size_t kQueues = 256;
// An owner reports the job counts of this many queues, the longest first, to the other owners. Each
// report costs them a sync, so it must stay small.
inline constexpr std::size_t kBacklogQueues = 32;
inline constexpr std::size_t kQueuePatterns = 64;           // of one queue
inline constexpr std::size_t kQueueTopics = 1'000;          // of one queue, with figures of their own: up to 5 kB each
inline constexpr std::size_t kParcelBytes = 1 << 20;        // of the kParcelJobs jobs that travel together, unless it is one

// clang-format on
}  // namespace headrace::limits
