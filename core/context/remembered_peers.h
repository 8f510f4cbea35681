// RememberedPeers: the addresses that a node with a store dials at its next start.
//
// These are the addresses of the live members, and of the stores that are offline and not retired.
// An offline store stays on the list through restarts, because that store may return while this
// node is down, and may fire this node's schedules.
//
// Owned by the StoreEngine, and called by its thread.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/context/peer_config.h"
#include "core/member/membership.h"
#include "core/settings/shared_settings.h"
#include "core/store/store.h"

namespace headrace {

class RememberedPeers final {
 public:
  // An unreadable row counts as empty, because a node also finds the others through its seeds.
  static RememberedPeers read(const Snapshot& store);
  // Forgets a store that the node's present options have replaced.
  static RememberedPeers read(const Snapshot& store, const PeerConfig& node);

  const std::vector<std::string>& endpoints() const { return endpoints_; }
  const std::map<NodeId, std::string>& stores() const { return stores_; }
  bool is_service(const NodeId& store) const { return services_.contains(store); }
  // These two leave out the nodes that may belong to another installation by now.
  std::vector<std::string> endpoints_to_dial(const PeerConfig& node) const;
  std::map<NodeId, std::string> stores_to_greet(const PeerConfig& node) const;

  void update(const NodeId& self, const Membership& membership, const SharedSettings& settings);
  void write(WriteBatch& batch) const;

 private:
  std::vector<std::string> endpoints_;
  std::map<NodeId, std::string> stores_;  // The last known endpoint of each store.
  std::set<NodeId> services_;             // A subset of the stores.
};

}  // namespace headrace
