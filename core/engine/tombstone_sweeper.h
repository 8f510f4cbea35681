// TombstoneSweeper: erases the tombstones of jobs that moved away (core/job_store/ids/tombstones.h),
// once their new owners have forgotten the ids.
//
// Every ten minutes it asks the node that took a job whether that node still remembers the id. If
// the job has moved on, that node's own tombstone answers for it. If that node has retired, all
// other owners are asked. A tombstone stays while a node that must be asked is offline.
//
// Owned by JobTransfer. One thread, one batch of ids at a time, and nothing blocks.
#pragma once

#include "core/engine/owner_calls.h"
#include "core/engine/placement_table.h"
#include "core/job/owner/job_owner.h"

namespace headrace {

class TombstoneSweeper final {
 public:
  // `owner` and `where` must outlive the sweeper.
  TombstoneSweeper(job::JobOwner& owner, const PlacementTable& where, const OwnerCalls& calls)
      : owner_(owner), where_(where), calls_(calls) {}

  void end_turn(Turn& turn);
  MonoTime next_timer(const Now& now) const;

 private:
  // The tombstones that point to one node.
  struct Inquiry {
    std::vector<job::Job> tombstones{};  // Those that no node has claimed so far.
    std::vector<NodeId> to_ask{};        // The last node is asked next.
    bool retired = false;                // The node that took the jobs has retired.
  };

  void begin(Turn& turn, std::vector<job::Job> tombstones);
  void proceed(Turn& turn);
  void answered(Turn& turn, call::FindIds::Found found);
  void go_without_answer(const Now& now);

  job::JobOwner& owner_;
  const PlacementTable& where_;
  const OwnerCalls calls_;
  bool reading_ = false;
  std::vector<Inquiry> inquiries_;  // The last inquiry is in progress.
  std::uint64_t questions_ = 0;
  MonoTime answer_by_ = kNever;
  std::map<NodeId, MonoTime> silent_until_;
};

}  // namespace headrace
