// Reads one metric of a part, as a caller of Node::metrics() would see it.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

#include "core/base/metric_list.h"

namespace headrace::test {

// `name` lacks the prefix "headrace_". Throws if the part has no such metric.
template <typename Part>
std::uint64_t metric(const Part& part, const std::string& name) {
  MetricList list;
  part.metrics(list);
  for (const Metric& found : list.all()) {
    if (found.name == "headrace_" + name) return found.value;
  }
  throw std::out_of_range("there is no metric " + name);
}

}  // namespace headrace::test
