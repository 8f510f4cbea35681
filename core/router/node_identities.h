// NodeIdentities: the certificate with which each member has connected to this node. The transport
// has verified these, unlike the name in a member's advert. A plain node knows none.
//
// Owned by the CallRouter. One thread.
#pragma once

#include <unordered_map>

#include "core/router/caller_identity.h"
#include "headrace/ids.h"

namespace headrace {

class NodeIdentities final {
 public:
  // `identity` has come with a frame of `node`, and may be null.
  void note(const NodeId& node, const IdentityPtr& identity) {
    if (credential_of(identity).empty()) return;
    if (IdentityPtr& known = by_node_[node]; known != identity) known = identity;
  }
  void forget(const NodeId& node) { by_node_.erase(node); }

  // Null if the node has shown no certificate.
  IdentityPtr find(const NodeId& node) const {
    const auto at = by_node_.empty() ? by_node_.end() : by_node_.find(node);
    return at == by_node_.end() ? nullptr : at->second;
  }

 private:
  std::unordered_map<NodeId, IdentityPtr> by_node_;
};

}  // namespace headrace
