// RemotePlaces: keeps the orders and limits of a queue while its jobs are at two owners.
//
// A place is a concurrency slot, or the right to run the next job of a key. Shared records say which
// places of this owner are taken by earlier jobs at another owner. This owner accepts all jobs, but
// starts none that needs such a place. The node from which the jobs leave writes the record:
//
// - If the earlier jobs stay at that node, the record is a hold (place_holds.h).
// - If the earlier jobs leave, the record is a wait (order_waits.h).
// - If the earlier jobs are on their way into a replica set, the record is owed work (owing_hosts.h).
//
// The places are given up, with a warning, when the other owner has been offline for 1.1 leases.
//
// Owned by JobTransfer. One thread. The references must outlive this object.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/engine/placement_table.h"
#include "core/engine/succession/owing_hosts.h"
#include "core/job/owner/job_owner.h"

namespace headrace {

// `why` continues the word "because".
void warn_of_overtaking(Turn& turn, const std::string& why);
// `why` continues the words "because that node".
void warn_of_duplicates(Turn& turn, const std::string& node, const char* why);

class RemotePlaces final {
 public:
  RemotePlaces(NodeId self, job::JobOwner& owner, PlacementTable& where, OwingHosts& owing)
      : self_(self), owner_(owner), where_(where), owing_(owing) {}

  // Call when records or members have changed, and at the time that is returned. `waits` are the
  // waits of this node. Records change only with `may_write`.
  MonoTime plan(Turn& turn, const std::vector<OrderWait>& waits, bool may_write);

  bool has_keys() const { return !keys_.empty() || !ids_.empty(); }
  // The nodes at which a held job may have this unique key or this ID.
  std::set<NodeId> holders_of(const std::string& key, const std::optional<JobId>& id) const;

 private:
  struct Absence {
    MonoTime since{};
    std::set<std::string> lapsed_queues{};
  };

  Absence& absence_of(const Now& now, const NodeId& node);
  job::PlacesElsewhere* places_for(Turn& turn, const NodeId& node, const job::QueueSpec& queue,
                                   bool is_silent = false);
  bool apply(Turn& turn, const Hold& hold);
  bool apply(Turn& turn, const OrderWait& wait);
  bool apply(Turn& turn, const OwingHosts::Host& host);

  const NodeId self_;
  job::JobOwner& owner_;
  PlacementTable& where_;
  OwingHosts& owing_;
  std::map<std::uint32_t, std::set<NodeId>> keys_;  // By job::hash_of_key().
  std::vector<StayingIds> ids_;
  std::map<NodeId, Absence> absent_;
  // These three are used during plan().
  std::map<NodeId, Absence> absent_before_;
  std::map<std::string, job::PlacesElsewhere> taken_;
  MonoTime next_ = kNever;
};

}  // namespace headrace
