// Limits of a node's metrics. They bound the answer that a caller accepts from a newer node.
#pragma once

#include <cstddef>

namespace headrace::limits {

inline constexpr std::size_t kMetrics = 4096;  // in one answer
inline constexpr std::size_t kMetricNameBytes = 128;
inline constexpr std::size_t kMetricHelpBytes = 512;

}  // namespace headrace::limits
