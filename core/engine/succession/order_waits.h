// OrderWaits: keeps the order of each key when a hand-over takes the earlier jobs of the key away.
//
// The owner of the later jobs *waits*: RemotePlaces lets it start no job of the key until the earlier
// jobs have finished. A node waits for the jobs that it has handed over, whether or not the hand-over
// has succeeded. A store that has used a dissolved set waits for the set's jobs.
//
// The node that waits writes a shared record before any job leaves. The owner of the earlier jobs
// ends the wait, key by key. So a lost message or a crash can only prolong a wait. If that owner hands
// the jobs over too, the wait follows the jobs. Jobs that come back to the waiting node
// go ahead of the jobs there. A wait that could be a deadlock is given up with a warning.
//
// A new host of a replica set ends its wait once the set waits for the same owner, or once that
// owner has delivered its jobs to the set too.
//
// Owned by JobTransfer. One thread. The references must outlive this object.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/engine/succession/remote_places.h"

namespace headrace {

class OrderWaits final {
 public:
  using Stage = OrderWait::Stage;
  struct Conditions {
    bool may_write = false;
    bool dissolves = false;  // This node is a set whose jobs are leaving.
    NodeId used_owner{};     // The other node that gets this node's new jobs, or zero.
    bool is_owed = false;    // `used_owner` is a set that takes this node's waits over.
    std::function<bool(const NodeId& to)> is_sending_to;
  };

  // `owner` must be open.
  OrderWaits(NodeId self, job::JobOwner& owner, PlacementTable& where, SharedSettings& settings)
      : self_(self), owner_(owner), where_(where), settings_(settings) {}

  // Records that the earlier jobs of all queues are at `owner` or at its successor. Fails with kFull.
  Result<void> begin(const NodeId& owner, Stage stage);
  // The same with Stage::kAllQueues. A failure is only logged, because the caller must go on.
  void begin_or_warn(Turn& turn, const NodeId& owner);
  // Call before each batch of ordered jobs. Returns true once `to` knows that this node waits.
  bool prepare_sending(Turn& turn, const job::QueueSpec& queue, const NodeId& to);
  // Call when a hand-over of this node begins.
  void on_new_attempt() { prepared_.clear(); }
  // Call after the jobs of another node's hand-over have been stored.
  void on_arrival(const std::string& queue) { arrived_below_[queue] = owner_.next_number(); }
  // Call when records or members have changed, and at the time that is returned.
  MonoTime plan(Turn& turn, const Conditions& conditions);

  // --- As of the last plan().
  const std::vector<OrderWait>& own() const { return own_; }  // The waits of this node.
  // Empty unless `at` waits for jobs at `owner`. One of the two must be this node.
  std::optional<Stage> stage(const NodeId& at, const NodeId& owner) const;
  bool is_awaited_by_other_than(const NodeId& node) const;
  // Whether the queue's jobs that `sender` hands over are earlier than the jobs here.
  bool awaits(const NodeId& sender, const job::QueueSpec& queue) const;
  // The node whose jobs would be overtaken if the queue's jobs went to `to` now, or zero.
  NodeId overtaken(const job::Queue& queue, const NodeId& to) const;
  // The node whose awaited jobs must finish or come back before this set hands its jobs over to the
  // successor `heir`, or zero.
  NodeId precedes(const NodeId& heir) const;

 private:
  using Bounds = std::map<std::string, std::uint64_t>;  // A job number for each queue.
  struct Watch {
    Stage stage = Stage::kSending;
    MonoTime circular_since = kNever, written_at{};
    bool has_warned = false;
    std::optional<Bounds> below{};  // Nobody waits for the jobs from these numbers on.
  };

  bool is_void(const NodeId& at, const NodeId& owner) const;
  bool may_cross(const job::QueueSpec& queue, const NodeId& to) const;
  Result<bool> extend_wait(const Now& now, const NodeId& to,
                           const std::vector<std::string>& queues);
  void follow_moved_jobs(const Now& now, const NodeId& used_owner);
  void review_own(Turn& turn, OrderWait wait, Watch& watch, const Conditions& conditions);
  std::string why_hopeless(const Now& now, const OrderWait& wait, Watch& watch,
                           const Conditions& conditions) const;
  bool may_pass_to_set(const OrderWait& wait, const NodeId& set) const;
  bool has_passed_to_set(const OrderWait& wait, const NodeId& set) const;
  bool is_circular(const OrderWait& wait, bool of_any_group) const;
  void release(Turn& turn, const OrderWait& wait, Watch& watch);
  std::optional<OrderWait::Hashes> open_groups(const OrderWait& wait, const job::Queue& queue,
                                               const Bounds& below,
                                               std::set<NodeId>& holders) const;

  const NodeId self_;
  job::JobOwner& owner_;
  PlacementTable& where_;
  SharedSettings& settings_;
  std::map<std::pair<NodeId, NodeId>, Watch> watches_;  // By the `at` and `owner` of the record.
  std::vector<OrderWait> own_;
  // Any job from before this node's start may have come with a hand-over.
  const std::uint64_t opened_at_ = owner_.next_number();
  Bounds arrived_below_;
  std::set<std::pair<NodeId, std::string>> prepared_;  // The targets and queues of this hand-over.
  std::map<NodeId, MonoTime> prepared_at_;
};

}  // namespace headrace
