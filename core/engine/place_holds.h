// PlaceHolds: keeps the orders and limits of a queue while its jobs are at two owners.
//
// A place is a concurrency slot, or the right to run the next job of a key. A hold is a shared
// record with which one owner, the holder, takes places of a queue at another owner. The other
// owner accepts all jobs, but starts none that needs such a place.
//
// A store that moves its jobs to another owner holds the places of the jobs that still run here. So
// the waiting jobs and the new jobs need not wait for the end of a long run. A held job that has to
// run again follows, and goes ahead of the jobs of its key.
//
// A hold ends when its holder has been offline for longer than the queue's lease.
//
// Owned by JobTransfer. One thread. The references must outlive this object.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/engine/order_waits.h"
#include "core/engine/placement_table.h"
#include "core/job/owner/job_owner.h"

namespace headrace {

class PlaceHolds final {
 public:
  // The queues that `waits` holds lose all their places.
  PlaceHolds(NodeId self, job::JobOwner& owner, PlacementTable& where, SharedSettings& settings,
             const OrderWaits& waits)
      : self_(self), owner_(owner), where_(where), settings_(settings), waits_(waits) {}

  // Call when records or members have changed, and at the time that is returned. `heir` is the node
  // to which this store's jobs go, or zero. Records change only with `may_write`.
  MonoTime plan(const Now& now, const NodeId& heir, bool may_write);

  // Holds the places of the queue's running jobs at `at`. Returns true once `at` knows of them.
  bool cover(const Now& now, const job::Queue& queue, const NodeId& at);
  bool is_held(const std::string& queue, const NodeId& at, std::uint64_t job) const;
  // The numbers of the held jobs that no longer run, and whose group has no other run.
  std::vector<std::uint64_t> ended_runs(const job::Queue& queue, const NodeId& at);
  // These jobs have finished or have left. `jobs` ascends.
  void release(const std::string& queue, const NodeId& at, const std::vector<std::uint64_t>& jobs);

 private:
  struct Own {
    Hold hold{};
    std::uint64_t records = 0;  // The other owner needs the shared records up to this counter.
    bool shared = false;
  };
  using Name = std::pair<std::string, NodeId>;  // The queue, and the other node.

  MonoTime apply(const Now& now, const std::vector<Hold>& holds, bool may_write);
  void review(Own& own, const NodeId& heir);
  bool write(Own& own, Hold hold);

  const NodeId self_;
  job::JobOwner& owner_;
  PlacementTable& where_;
  SharedSettings& settings_;
  const OrderWaits& waits_;
  std::map<Name, Own> own_;
  std::map<Name, MonoTime> lapses_at_;  // When the holds of offline nodes expire.
};

}  // namespace headrace
