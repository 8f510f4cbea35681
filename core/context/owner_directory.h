// OwnerDirectory: which stores are replica sets, and which stores keep their jobs at another node.
//
// The directory is filled from adverts, including the node's own. An entry outlasts a restart of
// its member, so a set is still known to be a set during a failover.
//
// Owned by the NodeContext and called by one thread. `members` must outlive the directory.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/context/replica_port.h"
#include "core/member/membership.h"

namespace headrace {

// The part of a store's advert that concerns other nodes' choice of an owner.
struct OwnerRole {
  bool is_set = false;
  NodeId uses{};             // The node that takes this store's new jobs. Zero means itself.
  bool handed_over = false;  // The jobs that this store had before have reached that node.
  NodeId hosts{};            // The set of which this store has a replica, or zero.
  std::string set_name{};
  std::vector<std::string> missing{};  // The hosts of that set that do not take part at present.
  std::map<NodeId, std::string> all_hosts{};  // With their names.
  bool is_written_off = false;                // The cluster has forgotten it.

  bool operator==(const OwnerRole&) const = default;
};

class OwnerDirectory final {
 public:
  explicit OwnerDirectory(const Membership& members) : members_(members) {}

  // Returns true if the role has changed.
  bool set(const NodeId& node, const OwnerRole& role);
  void forget(const NodeId& node) { roles_.erase(node); }
  const OwnerRole& role(const NodeId& node) const;
  // Remembers the set that this node uses, even while none of its hosts is known.
  void keep(const HostedSet& set) { kept_ = set; }

  // Also true for a set that only its hosts have named.
  bool is_set(const NodeId& node) const;
  // The set with this name or ID that some host names, or zero. Live hosts count first.
  NodeId find_set(const std::string& name) const;
  // Finds a set in which `node` is not a host, but another node with the same name is.
  std::optional<HostedSet> find_set_of_namesake(const NodeId& node) const;
  // Whether a live host names a set, and `node` is certainly neither a set nor a host.
  bool is_outside_sets(const NodeId& node) const;
  std::string name_of(const NodeId& node) const;
  // Why the set does not answer, with the names of its missing hosts. Empty if `node` is not a set,
  // or if nothing seems to be wrong.
  std::string trouble_of(const NodeId& node) const;

 private:
  std::set<std::string> missing_hosts(const NodeId& set) const;

  const Membership& members_;
  std::map<NodeId, OwnerRole> roles_;  // Without the ordinary stores.
  const OwnerRole ordinary_{};
  HostedSet kept_;
};

}  // namespace headrace
