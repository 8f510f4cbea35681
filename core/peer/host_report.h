// HostReport: the part of a node's advert that describes the replica set which the node hosts.
// Other nodes read it to name the missing hosts in their errors, and to find out whether they
// replace a host.
//
// Owned by the Peer. One thread. It looks at the replica about once a second, without a timer of
// its own, because a host always has turns.
#pragma once

#include "core/context/node_context.h"

namespace headrace {

class HostReport final {
 public:
  // `node` must outlive this object.
  explicit HostReport(NodeContext& node) : node_(node) {}

  // Once a turn, before the advert is published.
  void end_turn();
  void describe(OwnerRole& role) const;

 private:
  std::vector<std::string> find_missing(const call::ReplicaView& view) const;

  NodeContext& node_;
  MonoTime look_at_{};
  std::vector<std::string> missing_;
  std::map<NodeId, std::string> all_hosts_;
};

}  // namespace headrace
