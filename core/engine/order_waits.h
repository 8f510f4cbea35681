// OrderWaits: keeps the order of each key while a replica set is dissolved.
//
// A dissolution takes the earlier jobs of a key to the successor, and later jobs may be at another
// owner. That owner then starts no job with an order until the earlier jobs have finished:
//
// - A store that has used the set waits when it begins to keep its new jobs itself.
// - The set waits when its dissolution has failed. A successor that uses the set sends the jobs
//   back, and they go ahead of the jobs that have stayed.
//
// The owner that waits writes a shared record, and the owner of the earlier jobs ends the wait,
// queue by queue. So a lost message or a crash can only prolong a wait. The order is given up,
// with a warning, when that owner has been offline for longer than the queue's lease, and where the
// wait could be a deadlock.
//
// Owned by JobTransfer. One thread. The references must outlive this object.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/engine/placement_table.h"
#include "core/job/owner/job_owner.h"

namespace headrace {

class OrderWaits final {
 public:
  using Stage = OrderWait::Stage;
  struct Conditions {
    bool may_write = false;
    bool dissolves = false;  // This node is a set whose jobs are leaving.
    std::function<bool(const NodeId& to)> has_transfer_for;
  };

  OrderWaits(NodeId self, job::JobOwner& owner, PlacementTable& where)
      : self_(self), owner_(owner), where_(where) {}

  // Records that this node's earlier jobs are at `owner` or at its successor. Fails with kFull.
  Result<void> begin(const NodeId& owner, Stage stage);
  // Begins a wait for all queues. A failure is only logged, because the caller must go on.
  void begin_or_warn(Turn& turn, const NodeId& owner);
  // Call when records or members have changed, and at the time that is returned.
  MonoTime plan(Turn& turn, const Conditions& conditions);

  // The queues that wait here, each with the name of the node that has the earlier jobs.
  const std::map<std::string, std::string>& held_queues() const { return held_; }
  // Empty unless `at` waits for jobs at `owner`. One of the two must be this node.
  std::optional<Stage> stage(const NodeId& at, const NodeId& owner) const;
  // The node whose awaited jobs must finish or come back before this set hands its jobs over to the
  // successor `heir`, or zero.
  NodeId precedes(const NodeId& heir) const;

 private:
  struct Watch {
    Stage stage = Stage::kSending;
    MonoTime offline_since = kNever;
    bool has_warned = false;
    std::uint64_t below = 0;  // Nobody waits for the jobs from this number on.
  };

  bool is_obsolete(const NodeId& at, const NodeId& owner) const;
  MonoTime hold_queues(Turn& turn, const OrderWait& wait, Watch& watch, bool may_write);
  void release_queues(Turn& turn, OrderWait wait, Watch& watch);
  bool is_mutual(const NodeId& owner) const;

  const NodeId self_;
  job::JobOwner& owner_;
  PlacementTable& where_;
  std::map<std::pair<NodeId, NodeId>, Watch> watches_;  // By the `at` and `owner` of the record.
  std::map<std::string, std::string> held_;
};

}  // namespace headrace
