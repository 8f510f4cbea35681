// UsedSet: the replica set in which a node with a store keeps its jobs.
//
// A host uses its set. The node goes on using the set after it has been removed from the hosts, so
// that its callers do not fall back to a single disk. A node without jobs that has the name of a
// host replaces a wiped host, and uses the set too. Only an operator ends the use: by dissolving or
// forgetting the set, by making the host leave by force, or by naming another owner.
//
// Owned by the OwnerChoice and called by its thread. The Peer stores the set for the next start.
#pragma once

#include <optional>
#include <utility>

#include "core/context/node_context.h"
#include "core/router/ports.h"

namespace headrace {

class UsedSet final {
 public:
  // What the store says at the node's start.
  struct Start {
    std::optional<HostedSet> set{};
    bool is_new = false;  // No node has run on the store before.
  };

  // `node` must outlive this object.
  explicit UsedSet(NodeContext& node) : node_(node) {}
  // Call this first, once, and only at a node with a store. `store` must outlive this object.
  void open(const StorePort& store, Start start);

  const std::optional<HostedSet>& get() const { return set_; }
  // The store is new, and its seeds have not told yet whether it replaces a host.
  bool is_undecided() const { return is_undecided_; }
  // Whether an operator has dissolved or forgotten the set, or is dissolving it.
  bool is_gone(const NodeId& set) const;
  // Returns the set that this node has stopped using because the set is gone. Returns it only once,
  // and otherwise zero.
  NodeId take_ended() { return std::exchange(ended_, {}); }
  // The set that this node has used last, if that set is gone and no other has followed. Or zero.
  NodeId left() const { return set_ ? NodeId{} : left_; }

  // Call when the members, their adverts, the hosted set or the retired stores have changed.
  void review();
  // The operator has told this host to leave its set without asking the other hosts.
  void leave_by_force();

 private:
  void take(const HostedSet& set);
  void tell(const std::string& why);

  NodeContext& node_;
  const StorePort* store_ = nullptr;
  std::optional<HostedSet> set_;
  NodeId ended_, left_;
  bool may_replace_host_ = false;
  bool is_undecided_ = false;
  bool leaves_ = false;
  bool has_told_ = false;
};

}  // namespace headrace
