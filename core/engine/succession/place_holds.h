// PlaceHolds: writes the holds of this node. A hold is a shared record with which one owner, the
// holder, takes places of a queue at another owner (remote_places.h).
//
// A store that moves its jobs to another owner holds the places of the jobs that still run here. So
// the waiting jobs and the new jobs need not wait for the end of a long run. A held job that has to
// run again follows, and goes ahead of the jobs of its key.
// A hold also tells the other owner about which unique keys it must ask (add_inquiries.h).
//
// Owned by JobTransfer. One thread. The references must outlive this object.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/engine/placement_table.h"
#include "core/job/owner/job_owner.h"

namespace headrace {

class PlaceHolds final {
 public:
  PlaceHolds(NodeId self, job::JobOwner& owner, PlacementTable& where, SharedSettings& settings)
      : self_(self), owner_(owner), where_(where), settings_(settings) {}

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

  void review(Own& own, const NodeId& heir);
  bool write(Own& own, Hold hold);

  const NodeId self_;
  job::JobOwner& owner_;
  PlacementTable& where_;
  SharedSettings& settings_;
  std::map<Name, Own> own_;
};

}  // namespace headrace
