#include "core/base/metric_list.h"

#include <catch2/catch.hpp>

namespace headrace {
namespace {

TEST_CASE("a list of metrics is sorted by name") {
  MetricList list;
  list.gauge("b", 2, "The second.");
  list.counter("c_total", 3, "The third.");
  list.counter("a_total", 1, "The first.");
  const std::vector<Metric> expected{{"a_total", MetricKind::kCounter, 1, "The first."},
                                     {"b", MetricKind::kGauge, 2, "The second."},
                                     {"c_total", MetricKind::kCounter, 3, "The third."}};
  CHECK(list.all() == expected);
}

TEST_CASE("the values of one name add up, also from another list") {
  MetricList list;
  list.counter("a_total", 1, "The first.");
  list.counter("a_total", 10, "The first.");
  MetricList other;
  other.counter("a_total", 100, "The first.");
  other.gauge("b", 2, "The second.");
  list.add(other);
  const std::vector<Metric> expected{{"a_total", MetricKind::kCounter, 111, "The first."},
                                     {"b", MetricKind::kGauge, 2, "The second."}};
  CHECK(list.all() == expected);
}

}  // namespace
}  // namespace headrace
