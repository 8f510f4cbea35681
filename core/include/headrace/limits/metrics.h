// Limits of a node's metrics, and of the HTTP server of a daemon.
#pragma once

#include <cstddef>

#include "headrace/limits/queues.h"
#include "headrace/time.h"

namespace headrace::limits {

// These three bound the answer that a caller accepts.
inline constexpr std::size_t kMetrics = 4096;  // in one answer
inline constexpr std::size_t kMetricNameBytes = 128;
inline constexpr std::size_t kMetricHelpBytes = 512;

// The queues with series of their own, including the default queue. A cluster has more queues only
// if both sides of a partition have created some.
inline constexpr std::size_t kMetricQueues = kQueues;
// The topics and priorities that one scrape looks at, so that it takes the loop under 1 ms.
inline constexpr std::size_t kMetricSubqueues = 512;

// Monitoring has few clients, and a request without a body is short.
inline constexpr std::size_t kHttpThreads = 8;
inline constexpr std::size_t kHttpRequestBytes = 16 << 10;
inline constexpr Millis kHttpRequestTime{5'000};
inline constexpr Millis kHttpAnswerTime{10'000};

}  // namespace headrace::limits
