// Limits of what a node remembers about its recent activity, for the console.
#pragma once

#include <array>
#include <cstddef>

#include "headrace/limits/queues.h"
#include "headrace/time.h"

namespace headrace::limits {

// A node samples its counters once a period, and keeps an hour of samples in 26 KiB.
inline constexpr Millis kActivityPeriod{10'000};
inline constexpr std::size_t kHistorySamples = 362;

// An owner stores its job counts at three resolutions, so that a week takes few rows. Two spare
// rows cover the intervals at the edges of a chart.
struct HistoryResolution {
  Millis step, length;
  std::size_t rows = static_cast<std::size_t>(length / step) + 2;
};
inline constexpr Millis kHistoryLength = std::chrono::days{7};
inline constexpr std::array<HistoryResolution, 3> kHistoryResolutions{
    {{std::chrono::seconds{10}, std::chrono::hours{1}},
     {std::chrono::minutes{10}, std::chrono::days{1}},
     {std::chrono::hours{1}, kHistoryLength}}};
// The queues in one row. Further queues count only in the row's total.
inline constexpr std::size_t kHistoryQueues = kQueues;
// The resulting size of all rows, with the longest names and the largest numbers.
inline constexpr std::size_t kHistoryBytes = 20'000'000;
// The answers that the console keeps for offline owners. Each takes up to 38 kB.
inline constexpr std::size_t kConsoleHistories = 512;

// The topics that one table counts separately. More rows would not fit on a page.
inline constexpr std::size_t kCountedTopics = 256;

// The registrations in one answer, and the size of their texts.
inline constexpr std::size_t kListedRegistrations = 256;
inline constexpr std::size_t kListedRegistrationBytes = 256 << 10;

}  // namespace headrace::limits
