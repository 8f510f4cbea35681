// HistorySeries: sums the histories of several nodes into series with common points in time.
//
// Each node reports times relative to its own present, so clocks that differ do no harm. An owner's
// stored intervals are moved to the nearest intervals of the series. Samples from a node's memory
// are interpolated. In both cases, the points of a counter are whole numbers that add up exactly.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/call/activity_calls.h"
#include "headrace/time.h"
#include "nodes/daemon/event_json.h"

namespace headrace::console {

class HistorySeries final {
 public:
  struct Range {
    std::chrono::seconds length;
    std::chrono::seconds step;        // Divides `length`.
    std::chrono::seconds resolution;  // Of the stored history. Divides `step`.
  };
  // The times of the range for which an owner has no counts.
  struct Coverage {
    struct Gap {
      WallTime from, until;
    };

    std::optional<WallTime> since{};  // Set if the owner's history begins during the range.
    std::vector<Gap> gaps{};          // Empty if the owner had no jobs during the range.
  };

  // The last point contains `now`.
  HistorySeries(WallTime now, const Range& range);

  WallTime start() const { return start_; }
  // Adds the events.
  void add_samples(const call::NodeHistory& history);
  // `age` is empty for an answer to this request. Otherwise, the owner is missing since then.
  Coverage add_stored(const call::QueueHistory& history, std::optional<Micros> age);
  // The series by name, with "start" and "step".
  daemon::Json json(bool with_events) const;

 private:
  struct Point {
    call::HistoryCounts jobs{};
    EventCounts events{};
    bool has_events = false;
    // An owner without jobs must not hide that the owners with jobs were all offline.
    bool has_jobs = false, has_idle_owner = false, lacks_owner = false;

    bool knows_jobs() const { return has_jobs || (has_idle_owner && !lacks_owner); }
  };
  // One interval of an owner. A gap has the last known waiting and running jobs.
  struct Interval {
    enum class Kind : std::uint8_t { kBeforeHistory, kGap, kRecorded };

    Kind kind = Kind::kBeforeHistory;
    call::HistoryCounts counts{};
  };

  std::vector<Interval> intervals_of(const call::QueueHistory& history,
                                     std::optional<Micros> age) const;
  Coverage coverage_of(const std::vector<Interval>& intervals) const;

  WallTime now_;
  Range range_;
  std::vector<Point> points_;
  WallTime start_;
};

}  // namespace headrace::console
