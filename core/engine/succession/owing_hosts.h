// OwingHosts: the hosts that have not yet delivered their earlier work to this replica set.
//
// A caller can reach the set before the jobs that this caller has added at a host. So the set starts
// no job under an order or a limit while a host owes such jobs (remote_places.h), puts the host's
// jobs ahead of the others, and asks the host about unique keys and IDs (add_inquiries.h).
//
// Each host declares what it owes in a shared record (owed_work.h). The set's store lists the first
// hosts, which owe everything until they have declared, and the hosts that have been given up.
//
// Owned by JobTransfer. One thread. The references must outlive this object.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/engine/placement_table.h"
#include "core/store/meta.h"

namespace headrace {

class OwingHosts final {
 public:
  struct Host {
    NodeId id{};
    bool has_declared = false;
    std::vector<std::string> queues{};  // See OwedWork.

    bool holds_up(const job::QueueSpec& queue) const;
  };

  OwingHosts(NodeId self, const PlacementTable& where) : self_(self), where_(where) {}
  Result<void> open(Turn& turn, const Snapshot& store);  // Fails with kStore.
  // Call when records or members have changed, and at the time that is returned.
  MonoTime plan(Turn& turn);
  // The set stops waiting for the host, until the host is online and has declared its work.
  void give_up(Turn& turn, const NodeId& host);

  // --- As of the last plan().
  const std::vector<Host>& all() const { return hosts_; }
  const Host* find(const NodeId& host) const;
  // The other owners that the hosts had to ask about new jobs, such as the successor of an earlier set.
  const std::set<NodeId>& asked_owners() const { return asked_; }

  // Whether the jobs that arrive from `sender` are earlier than the jobs that were added here.
  bool is_delivering(const NodeId& sender) const;
  // The other owners whose jobs must finish before the jobs of the hosts start.
  std::set<NodeId> awaited_owners() const;

 private:
  bool brings_its_jobs(const NodeId& node) const;
  void store(Turn& turn, meta::AwaitedHosts hosts);

  const NodeId self_;
  const PlacementTable& where_;
  meta::AwaitedHosts stored_;
  std::vector<Host> hosts_;
  std::set<NodeId> asked_;
  std::map<NodeId, MonoTime> asked_until_;
};

}  // namespace headrace
