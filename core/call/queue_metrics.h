// The answer to ReadQueueMetrics: the counters, gauges and histograms of each queue at one owner.
// The size of a row is fixed, apart from the queue's name.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "headrace/limits/fields.h"
#include "headrace/limits/metrics.h"
#include "headrace/time.h"

namespace headrace::call {

// A histogram with few buckets, because each bucket is a series in Prometheus.
struct DurationHistogram {
  // The inclusive upper bounds. They are part of the protocol.
  static constexpr std::array<Millis, 13> kBounds{
      Millis{1},         Millis{5},         Millis{25},        Millis{100},     Millis{500},
      Millis{2'000},     Millis{10'000},    Millis{30'000},    Millis{120'000}, Millis{600'000},
      Millis{1'800'000}, Millis{7'200'000}, Millis{28'800'000}};

  std::uint64_t total_micros = 0;
  std::array<std::uint64_t, kBounds.size() + 1> counts{};  // The last bucket has no bound.

  // A negative duration, as after a step of the wall clock, counts as zero.
  void add(Micros duration) {
    std::size_t bucket = 0;
    while (bucket < kBounds.size() && duration > kBounds[bucket]) ++bucket;
    ++counts[bucket];
    total_micros += static_cast<std::uint64_t>(std::max(duration, Micros{0}).count());
  }

  void fields(auto& f) {
    f.number(total_micros);
    for (std::uint64_t& count : counts) f.number(count);
  }
};

// What has happened in a queue since its owner started.
struct QueueTotals {
  std::uint64_t succeeded = 0, retried = 0, failed = 0, stopped = 0;
  DurationHistogram wait{}, run{};

  void fields(auto& f) {
    f.number(succeeded).number(retried).number(failed).number(stopped).one(wait).one(run);
  }
};

struct QueueMetricsRow {
  std::string name{};
  bool suspended = false;
  std::uint64_t queued = 0, delayed = 0, active = 0, unconsumed = 0, unhandled = 0;
  std::uint64_t oldest_micros = 0;  // How long the first queued job has waited.
  QueueTotals totals{};
  std::uint64_t target_wait_millis = 0;

  void fields(auto& f) {
    f.text(name, limits::kQueueNameBytes).flag(suspended);
    f.number(queued).number(delayed).number(active).number(unconsumed).number(unhandled);
    f.number(oldest_micros).one(totals).number(target_wait_millis);
  }
};

struct QueueMetrics {
  std::vector<QueueMetricsRow> queues{};  // Sorted by name.

  void fields(auto& f) { f.list(queues, limits::kMetricQueues); }
};

}  // namespace headrace::call
