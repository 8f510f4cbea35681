// HistorySeries: sums the histories of several nodes into series with common points in time.
//
// Each node samples at moments of its own, and reports ages, so clocks that differ do no harm. A
// counter is interpolated between two samples. Its points are whole numbers that add up exactly.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "core/call/activity_calls.h"
#include "headrace/time.h"
#include "tools/cli/json.h"

namespace headrace::console {

class HistorySeries final {
 public:
  // `step` divides an hour. The last point contains `now`.
  HistorySeries(WallTime now, std::chrono::seconds step);

  WallTime start() const { return start_; }
  void add(const call::NodeHistory& history);
  // The series by name, with "start" and "step".
  daemon::Json json() const;

 private:
  static constexpr std::array kCounterNames{"succeeded", "failed",    "retried",
                                            "published", "delivered", "dropped"};
  using Counters = std::array<std::uint64_t, kCounterNames.size()>;
  struct Point {
    bool known = false;
    Counters counters{};
    std::uint64_t waiting = 0, running = 0;
  };

  static Counters counters_of(const call::HistorySample& sample);
  static Counters interpolate(const call::HistorySample& before, const call::HistorySample& after,
                              Micros age);

  WallTime now_;
  std::chrono::seconds step_;
  std::vector<Point> points_;
  WallTime start_;
};

}  // namespace headrace::console
