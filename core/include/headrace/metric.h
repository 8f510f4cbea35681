// Metric: one counter or gauge of a node. See Node::metrics() and docs/reference/metrics.md.
#pragma once

#include <cstdint>
#include <string>

namespace headrace {

enum class MetricKind : std::uint8_t {
  kCounter,  // A total that only grows. It can restart at 0 when the node restarts.
  kGauge,    // A current value, which can rise and fall.
};

struct Metric {
  std::string name{};  // In the style of Prometheus, for example "headrace_jobs_succeeded_total".
  MetricKind kind = MetricKind::kCounter;
  std::uint64_t value = 0;
  std::string help{};  // One sentence that says what the value means.

  bool operator==(const Metric&) const = default;
};

}  // namespace headrace
