// Which other node takes this node's new jobs.
//
// A node without a store always needs such an owner. A node with a store has one only if it uses a
// replica set (used_set.h), or if its program has named an owner. If the node that is found keeps
// its own jobs elsewhere, as a host does, the choice follows it there.
//
// An add that is repeated at another node could become a second job. So the owner changes only to
// the node that continues the old owner's work, or from a single disk to the set of another seed.
// The change has two steps. First the change is pending, and no new call is sent. When the old
// owner has answered the open calls, the router ends the change.
//
// Owned by the OwnerRouting and called by its thread. `node` must outlive this object.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/context/node_context.h"
#include "core/router/ports.h"
#include "core/router/used_set.h"

namespace headrace {

class OwnerChoice final {
 public:
  explicit OwnerChoice(NodeContext& node) : node_(node), used_set_(node) {}
  // Call this first, and once. `store` is null if the node has none.
  void open(const StorePort* store, UsedSet::Start start, MonoTime now);
  UsedSet& used_set() { return used_set_; }
  const UsedSet& used_set() const { return used_set_; }

  // Returns true once, when the time for finding a store through beacons is over.
  bool end_discovery(MonoTime now);
  MonoTime next_timer() const { return discovery_ends_; }

  // Returns the owner. A node without a store chooses it first, if enough is known.
  const std::optional<NodeId>& choose();
  const std::optional<NodeId>& chosen() const { return chosen_; }
  // False if the node's own store takes the jobs.
  bool is_elsewhere() const { return store_ == nullptr || chosen_ || awaits_name(); }
  // The program has named an owner by its name or ID, and no such node has been found.
  bool awaits_name() const { return !name_.empty() && named_.is_zero(); }
  // The program has named no node, and no store has been found.
  bool knows_nobody() const;
  // Whether it is worth waiting for an owner.
  bool may_find_owner() const { return !knows_nobody() || discovery_ends_ != kNever; }

  // Call when the members, their adverts or the hosted set have changed.
  void review();
  // For a node with a store: the node that it has been told to use, or zero.
  NodeId wanted() const;
  // The owner after the pending change, which is this node if its own store is next.
  const std::optional<NodeId>& next() const { return next_; }
  void end_change();
  // The owner has stored an add itself, because `set` is gone. The owner's advert may still lead to
  // that set or to its successor, where later jobs would overtake the job of this add.
  void on_owner_left(const NodeId& set) { outdated_use_ = {chosen_.value_or(NodeId{}), set}; }
  // The owner has refused a call because it has retired. Its successor is not known yet.
  void await_successor() { awaits_successor_ = true; }
  // No call may be sent for the first time.
  bool is_changing() const { return next_ || awaits_successor_; }
  // The node that a retired store's callers turn to.
  std::optional<NodeId> successor_of(const NodeId& node) const;

  // A frame shows that `store` knows this node, whose calls it has ignored before. True the first
  // time for each incarnation of `store`.
  bool is_known_by(const NodeId& store, Incarnation incarnation);
  void forget(const NodeId& store) { known_by_.erase(store); }

 private:
  std::optional<NodeId> find() const;
  std::optional<NodeId> store_at(const std::string& endpoint) const;
  std::optional<NodeId> seed_of_a_set() const;
  NodeId follow(const NodeId& owner) const;
  void find_named();
  NodeId resolve(NodeId node) const;

  const NodeContext& node_;
  const Membership& members_ = node_.membership;
  const StorePort* store_ = nullptr;
  UsedSet used_set_;
  std::string name_;  // PeerConfig::owner, unless that is an endpoint.
  NodeId named_;
  MonoTime discovery_ends_ = kNever;  // kNever if discovery is over, or is turned off.
  std::optional<NodeId> chosen_, next_;
  std::pair<NodeId, NodeId> outdated_use_;  // A store, and a set that the store no longer uses.
  bool awaits_successor_ = false;
  std::map<NodeId, Incarnation> known_by_;
};

}  // namespace headrace
