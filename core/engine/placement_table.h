// PlacementTable: reads and writes the shared records that say where jobs belong: the homes of
// queues, the retired nodes, and the successor (`heir`) to which a node hands its jobs over. The
// table has no state of its own. One thread.
#pragma once

#include "core/call/fields.h"
#include "core/context/owner_directory.h"
#include "core/member/membership.h"
#include "core/queue/queue_spec.h"
#include "core/settings/shared_settings.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/queues.h"

namespace headrace {

// Only the home node changes this record, except in a forced move. So there is one home at a time.
struct Home {
  NodeId node{};  // Zero if the queue has no home.
  std::string name{};
  NodeId next{};              // The node to which the queue is moving.
  std::uint64_t forces = 0;   // The number of forced moves so far.
  bool waits = false;         // The home waits for the leases of the previous home to expire.
  std::uint64_t version = 0;  // The version of the record.
  bool untouched = false;     // No job has left for `next` yet.
  // If not 0, `node` is the target of a move that was undone, and sends the jobs back to `next`.
  // The jobs get this job::TransferState::rank there.
  std::uint32_t undo_rank = 0;
  // The home accepts jobs during its move, because a run there waits for a job at another node.
  bool gathers = false;
  // If not 0, the first job number at `node` since jobs began to leave. A job that leaves releases
  // its unique key, so the keys of these later jobs were not checked against all of the queue's
  // jobs.
  std::uint64_t first_late = 0;

  bool takes_jobs_in() const { return next.is_zero() || gathers; }
};

// Places of a queue that `holder` takes at another owner. See succession/place_holds.h.
struct Hold {
  struct Run {
    std::uint64_t job = 0;  // Its number at the holder.
    bool grouped = false;
    std::string group{};
    bool lends = false;  // It waits for another job, so it does not count for the concurrency.
    std::uint32_t key_hash = 0;  // See job::RunningJob.

    bool operator==(const Run&) const = default;
    void fields(auto& f) {
      f.number(job).flag(grouped).text(group, limits::kJobKeyBytes).flag(lends);
      f.later(key_hash, 0U);
    }
  };
  NodeId holder{}, at{};
  std::string queue{};
  std::vector<Run> runs{};  // By ascending number.

  bool operator==(const Hold&) const = default;
  void fields(auto& f) {
    f.id(holder).id(at).text(queue, limits::kQueueNameBytes).list(runs, limits::kParcelJobs);
  }
};

// The node `at` starts no job with an order before its earlier jobs at `owner` have finished. See
// succession/order_waits.h.
struct OrderWait {
  enum class Stage : std::uint8_t {
    kSending,       // All queues wait, and more jobs may reach `owner`. Only `at` ends this stage.
    kAllQueues,     // `owner` has all earlier jobs.
    kListedQueues,  // `owner` has released the other queues.
  };
  static constexpr std::size_t kMostGroups = 10'000;  // In all queues together.
  static constexpr std::size_t kMostFailing = 500;    // In all queues together.
  using Hashes = std::vector<std::uint32_t>;          // Of job::hash_of_key(), ascending.
  struct Groups {
    std::string queue{};
    Hashes hashes{};
    Hashes failing{};  // The groups among `hashes` that a failing job holds up.

    void fields(auto& f) {
      f.text(queue, limits::kQueueNameBytes).numbers(hashes, kMostGroups, UINT32_MAX);
      f.later_if(!failing.empty(), [&] { f.numbers(failing, kMostGroups, UINT32_MAX); });
    }
  };
  NodeId at{}, owner{};
  Stage stage = Stage::kSending;
  std::vector<std::string> queues{};
  bool only_listed = false;      // Even in the first two stages, only the `queues` wait.
  std::vector<Groups> groups{};  // In these queues, `owner` has released the other groups.
  NodeId moved_to{};             // `owner` has handed all awaited jobs over to this node.

  bool covers(const job::QueueSpec& queue) const;
  std::optional<Hashes> groups_of(const std::string& queue) const;  // Empty if all groups wait.
  void fields(auto& f) {
    f.id(at)
        .id(owner)
        .number(stage, static_cast<std::uint64_t>(Stage::kListedQueues))
        .texts(queues, limits::kQueues, limits::kQueueNameBytes);
    f.later(only_listed, false).later_if(!groups.empty(), [&] { f.list(groups, limits::kQueues); });
    f.later(moved_to, NodeId{});
  }
};

// The IDs that the replica set `at` does not have, although `holder` has begun to use that set.
struct StayingIds {
  static constexpr std::size_t kMost = 10'000;
  NodeId holder{}, at{};
  // Of the unfinished jobs, ascending. Empty until the set has the IDs of all finished jobs.
  std::vector<std::uint32_t> hashes{};

  void fields(auto& f) { f.id(holder).id(at).numbers(hashes, kMost, UINT32_MAX); }
};

// An owner that a node asks about new jobs. See succession/add_inquiries.h.
struct AskedOwner {
  NodeId owner{};
  bool has_own_jobs =
      false;  // The node has handed jobs over to `owner`, and still knows their IDs.
  // The node's heir_version() when it first did so. A later hand-over by `owner` may move the jobs.
  std::uint64_t heir_version = 0;

  void fields(auto& f) {
    f.id(owner).later(has_own_jobs, false).later(heir_version, std::uint64_t{0});
  }
};

// The work that `host` has had before it began to use `set`. See succession/owed_work.h.
struct OwedWork {
  enum class State : std::uint8_t {
    kOwed,
    kDelivered,
    kKeptElsewhere,  // The host does not store its jobs in the set.
  };
  static constexpr std::size_t kMostAsked = 64;
  NodeId host{}, set{};
  State state = State::kOwed;
  std::vector<std::string>
      queues{};  // The set starts none of their jobs under an order or a limit.
  std::vector<NodeId> asked_owners{};

  void fields(auto& f) {
    f.id(host).id(set).number(state, static_cast<std::uint64_t>(State::kKeptElsewhere));
    f.texts(queues, limits::kQueues, limits::kQueueNameBytes).ids(asked_owners, kMostAsked);
  }
};

class PlacementTable final {
 public:
  PlacementTable(NodeId self, SharedSettings& settings, const Membership& members,
                 const OwnerDirectory& owners, Random& random)
      : self_(self), settings_(settings), members_(members), owners_(owners), random_(random) {}

  static bool concerns(std::string_view record);
  bool jobs_travel() const;  // Whether jobs have ever moved between owners in this cluster.

  std::string name_of(const NodeId& node) const;
  bool is_there(const NodeId& node) const;  // Online, with a store, and not retired.
  bool is_retired(const NodeId& node) const { return settings_.is_retired(node); }
  bool is_full(const NodeId& node) const;  // Whether the node last reported a full disk.
  bool takes_jobs(const NodeId& node) const { return is_there(node) && !is_full(node); }
  bool is_leaving(const NodeId& node) const;          // In this incarnation, or in any for a set.
  bool has_begun_to_leave(const NodeId& node) const;  // In any incarnation.
  std::uint64_t heir_version(const NodeId& node) const;  // It grows with each hand-over.
  bool is_set(const NodeId& node) const { return owners_.is_set(node); }
  std::vector<NodeId> hosts_of(const NodeId& set) const;
  NodeId last_heir(const NodeId& node) const;  // The target of its last hand-over, or zero.
  bool may_inherit(const NodeId& node) const;
  // The node that takes the new jobs of `node`. Zero if `node` keeps them itself.
  NodeId used_by(const NodeId& node) const;
  std::vector<NodeId> other_owners() const;  // Online or offline, but not retired.
  // Chooses a successor for which may_inherit() holds. It is the node with that name or ID, or
  // else, if `wanted` is empty, the node that has run longest. That default is never a replica set,
  // which may inherit through a host, and never a node that uses this node.
  NodeId find_heir(const std::string& wanted) const;

  Home home(const std::string& queue) const;
  std::vector<Hold> holds() const;
  std::vector<OrderWait> waits() const;
  std::optional<OrderWait> find_wait(const NodeId& at, const NodeId& owner) const;
  std::uint64_t version_of(const OrderWait& wait) const;  // The record must exist.
  std::vector<AskedOwner> asked_owners(const NodeId& asker) const;
  std::vector<AskedOwner> asked_owners() const { return asked_owners(self_); }
  std::vector<StayingIds> staying_ids() const;
  std::vector<OwedWork> owed_work() const;
  std::optional<OwedWork> find_owed_work(const NodeId& host, const NodeId& set) const;
  // The functions from here to retire() fail with kFull.
  Result<void> set_hold(const Hold& hold);  // A hold without runs is removed.
  Result<void> set_wait(const OrderWait& wait);
  Result<void> end_wait(const OrderWait& wait);
  Result<void> set_asked(const AskedOwner& asked, bool is_asked);
  Result<void> set_owed_work(const OwedWork& work);     // A record without `set` is removed.
  Result<void> set_staying_ids(const StayingIds& ids);  // A record without `at` is removed.
  Result<void> stay();                                  // This node is no longer leaving.
  Result<void> set_full(bool full);
  Result<void> set_home(const std::string& queue, const Home& home);
  Result<void> set_heir(const NodeId& heir, bool leaving);
  Result<void> retire(const NodeId& heir, const std::vector<std::uint64_t>& receipts,
                      std::uint64_t lost_results);

  // Follows the chain of successors of a retired node to its end. Any other node maps to itself.
  NodeId successor(NodeId node) const;
  // The retired stores whose successor is this node, and those that are gone without a successor.
  std::vector<NodeId> succeeded() const;
  bool has_taken(const NodeId& retired, std::uint64_t receipt) const;

 private:
  ParamSet read(std::string_view kind, const std::string& name) const;
  Result<void> write(std::string_view kind, const std::string& name, const ParamSet& value);
  Result<void> replace(const std::string& record, const std::optional<Bytes>& value);

  const NodeId self_;
  SharedSettings& settings_;
  const Membership& members_;
  const OwnerDirectory& owners_;
  Random& random_;
};

}  // namespace headrace
