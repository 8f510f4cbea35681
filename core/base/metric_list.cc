#include "core/base/metric_list.h"

#include <algorithm>

namespace headrace {

void MetricList::counter(const char* name, std::uint64_t value, const char* help) {
  add(name, MetricKind::kCounter, value, help);
}

void MetricList::gauge(const char* name, std::uint64_t value, const char* help) {
  add(name, MetricKind::kGauge, value, help);
}

void MetricList::add(const MetricList& other) {
  for (const Metric& metric : other.all_)
    add(metric.name.c_str(), metric.kind, metric.value, metric.help.c_str());
}

void MetricList::add(const char* name, MetricKind kind, std::uint64_t value, const char* help) {
  const auto at = std::partition_point(all_.begin(), all_.end(),
                                       [name](const Metric& metric) { return metric.name < name; });
  if (at != all_.end() && at->name == name) {
    at->value += value;
  } else {
    all_.insert(at, {name, kind, value, help});
  }
}

}  // namespace headrace
