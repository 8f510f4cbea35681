// ProgressWatch: collects the facts about a node's progress, and logs the node's stalls.
//
// About once a second, it asks each part what waits there, and compares the part's counters with
// those of the last look. So the parts keep no clocks, and the path of a job does no work for this.
// No look visits a waiting job or event. stalls.h has the rule that judges the facts.
//
// Owned by the Peer. One thread. The arguments of the constructor must outlive the watch.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/engine/store_parts.h"
#include "core/peer/stalls.h"
#include "core/peer/worker_poll.h"
#include "core/peer/write_watch.h"

namespace headrace::job {
struct QueueWait;
}

namespace headrace::progress {

class ProgressWatch final {
 public:
  // `store` is null for a node without one.
  ProgressWatch(NodeContext& node, CallRouter& router, const job::JobIntake& intake,
                StoreParts* store);

  // After the other parts have ended the turn. `synced`: the last commit that is on disk.
  void end_turn(CommitNumber synced);
  void submitted(CommitNumber commit, CommitNumber synced) {
    submitted_ = commit;
    writes_.follow(time(), commit, synced);
  }
  // Call when the loop was stalled. That time does not count against the parts.
  void held_up(Nanos duration) { held_up_ += duration; }
  MonoTime next_look() const { return clocks_.empty() && logged_.empty() ? kNever : look_at_; }

  void probe_store(Level level);
  // Leaves out the waits that are too short or can never be a stall, so that the report is small.
  call::ProgressReport report() const;
  void metrics(MetricList& out) const;

 private:
  using Key = std::pair<Part, std::string>;
  // The counters of a part. Its work has moved if `done` has changed or `begun` has a new maximum.
  struct Counters {
    std::uint64_t done = 0, begun = 0;
  };
  struct Clock {
    Counters counters{};
    MonoTime since{};
    call::WaitingWork::Cause cause{};
  };

  MonoTime time() const { return node_.turn.mono - held_up_; }
  void look();
  void look_at_queue(job::QueueWait wait);
  bool is_halted_on_request(const job::Queue& queue) const;
  void look_at_destinations();
  void look_at_schedules();
  // Sets the age of `work` to the time for which the counters have not changed, up to `at_most`.
  void measure(Part part, call::WaitingWork work, Counters counters,
               Micros at_most = Micros::max());
  void log_stalls();

  NodeContext& node_;
  const job::JobIntake& intake_;
  StoreParts* const store_;
  WriteWatch writes_;
  WorkerPoll workers_;
  CommitNumber submitted_ = 0;
  Nanos held_up_{};
  MonoTime look_at_{};
  std::map<Key, Clock> clocks_, earlier_clocks_;  // The second is filled only during a look.
  std::vector<call::WaitingWork> waits_;          // As of the last look.
  std::set<Key> logged_;
};

}  // namespace headrace::progress
