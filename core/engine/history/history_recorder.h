// HistoryRecorder: keeps a week of an owner's job counts in the store, for each queue.
//
// The recorder gets a sample of the counters at the end of each interval of 10 s, and adds the
// change to one HistoryRing for each resolution. It writes only after a change, so an idle owner
// writes nothing. A crash loses what has happened since the last write, which becomes a gap.
//
// The history has a clock of its own, which never goes back. So no interval is counted twice.
// Plain state, owned by the HistoryService. Only open() blocks.
#pragma once

#include <vector>

#include "core/engine/history/history_ring.h"
#include "core/job_store/store_clock.h"

namespace headrace::history {

class HistoryRecorder final {
 public:
  // Call once, first. Damage only shortens the history, and is logged.
  void open(Turn& turn, const Snapshot& store);

  MonoTime next_sample() const { return next_sample_; }
  // `sample` has the finished and retried jobs since open(). An early sample never causes a write.
  // Without `may_write`, the rows wait in memory.
  void record(Turn& turn, const OwnerCounts& sample, bool may_write);
  // Call after a last record(). A store that has never had a job is left as it is.
  void close(Turn& turn);

  // Call after record(). An empty name stands for all queues together. The function needs a
  // snapshot with all earlier writes, and may run on any thread.
  using Reader = std::function<call::QueueHistory(const Snapshot& store)>;
  Reader reader(const std::string& queue) const;

 private:
  void follow_clock(const Now& now);
  OwnerCounts take_change(const OwnerCounts& sample);
  void save(Turn& turn);

  std::vector<HistoryRing> rings_;
  job::StoreClock clock_;
  job::StoreClock::Reading reading_;  // At the last sample.
  MonoTime next_sample_{};
  OwnerCounts previous_;  // Includes removed queues, whose counters continue if they return.
  std::optional<OwnerCounts> levels_;  // Empty before the first sample.
  bool has_changes_ = false;           // Since the last write.
  bool is_stored_ = false;
};

}  // namespace headrace::history
