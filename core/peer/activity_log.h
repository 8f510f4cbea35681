// ActivityLog: the samples of a node's counters, from which the console takes rates and events.
//
// The NodeService records a sample in the first turn of each period. The log keeps
// limits::kHistorySamples samples, and the link totals of the last two. Nothing is stored on disk.
// Plain state, owned by the NodeService.
#pragma once

#include <deque>
#include <vector>

#include "core/call/activity_calls.h"
#include "headrace/time.h"

namespace headrace {

class ActivityLog final {
 public:
  MonoTime next_sample() const { return next_sample_; }
  void record(MonoTime now, const call::HistorySample& sample, call::LinkTotals links);

  call::NodeHistory history(MonoTime now, const call::HistorySample& present) const;
  // The time since the last sample but one, which the recent counts cover.
  Millis recent_span(MonoTime now) const;
  // The links that have carried something during that time.
  std::vector<call::LinkCounts> recent_links(const call::LinkTotals& present) const;

 private:
  struct Recorded {
    MonoTime time;
    call::HistorySample sample;
  };

  std::deque<Recorded> samples_;
  call::LinkTotals current_links_, previous_links_;
  MonoTime next_sample_{};
};

}  // namespace headrace
