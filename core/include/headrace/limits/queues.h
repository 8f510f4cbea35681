// The limits of queues and of moving jobs between owners.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

// Queues. One that has jobs has a window with each consumer.
inline constexpr std::size_t kQueues = 256;
inline constexpr std::size_t kQueueNameBytes = 64;          // leaves a window's name room for the id of its store
inline constexpr std::size_t kQueuePatterns = 64;           // of one queue
inline constexpr std::size_t kQueueTopics = 1'000;          // of one queue, with figures of their own: up to 5 kB each
inline constexpr std::size_t kParcelJobs = 4'096;           // that go to another owner at a time: some 10 ms of its loop
inline constexpr std::size_t kIdsInQuestion = 1'024;        // that an owner looks up for another at a time: some 10 ms of reading
inline constexpr std::size_t kParcelBytes = 1 << 20;        // of these, unless it is one

// clang-format on
}  // namespace headrace::limits
