// MetricList: collects the counters and gauges of a node's parts.
//
// A part counts in plain integers of its own, and describes them once in a function
// `void metrics(MetricList& out) const`, which runs only when somebody asks:
//
//   out.counter("headrace_jobs_dispatched_total", dispatched_, "Jobs sent to a consumer.");
//
// Such a function must not block, and must not look at each job or event. A name is a string
// literal, so the number of metrics does not depend on what a node holds.
// docs/reference/metrics.md lists all metrics, and a test compares that page with a real node.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <vector>

#include "headrace/metric.h"

namespace headrace {

class MetricList final {
 public:
  // If the list already has the name, `value` is added to that metric. So several objects of one
  // class report their sum.
  void counter(const char* name, std::uint64_t value, const char* help);
  void gauge(const char* name, std::uint64_t value, const char* help);
  void add(const MetricList& other);

  const std::vector<Metric>& all() const { return all_; }  // sorted by name

 private:
  void add(const char* name, MetricKind kind, std::uint64_t value, const char* help);

  std::vector<Metric> all_;
};

}  // namespace headrace
