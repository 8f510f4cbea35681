// Installation: decides which nodes may meet by discovery on loopback, in the default cluster.
//
// A *service* is a daemon or the store of `headrace worker --data`. Services that have joined each
// other form an *installation*, together with all nodes that have joined them. Membership is
// transitive, so a node that greeted two installations would merge them. Only the installation at
// the default address is therefore open to discovery. The nodes of any other one are *apart*.
//
// Owned by the NodeContext, and called by its thread.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/context/peer_config.h"
#include "core/member/membership.h"
#include "core/wire/beacon.h"

namespace headrace {

class Installation final {
 public:
  // Both arguments must outlive this object.
  Installation(const PeerConfig& config, const Membership& membership)
      : config_(config), membership_(membership) {}

  // A store that this node has met before its present start.
  void remember(const NodeId& store, const std::string& endpoint, bool is_service);
  // The member has joined, restarted or moved.
  void on_member(const NodeId& id);

  // What this node's beacon states.
  wire::Standing standing() const;
  // Whether this node may greet the sender of a beacon.
  bool may_greet(const NodeId& id, const wire::Standing& other) const;

 private:
  bool is_apart() const;
  bool awaits_named_node() const;
  bool is_live(const NodeId& id) const;

  const PeerConfig& config_;
  const Membership& membership_;
  std::set<NodeId> stores_;
  std::map<NodeId, std::string> services_;  // With the last known endpoint of each.
};

}  // namespace headrace
