// Which node with a store takes the calls of a node without one.
//
// A node keeps one owner for as long as it runs, because an add that is repeated at another node
// would be a second job. It changes only to a store whose advert says that it succeeds the owner.
//
// Owned by the CallRouter and called by its thread. `members` must outlive this object.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/member/membership.h"

namespace headrace {

class OwnerChoice final {
 public:
  // `owner` is the endpoint that the program has named, or empty.
  OwnerChoice(const Membership& members, std::string owner, std::vector<std::string> seeds)
      : members_(members), owner_(std::move(owner)), seeds_(std::move(seeds)) {}

  // Beacons may bring news of a store until then.
  void discover_until(MonoTime end) { discovery_ends_ = end; }
  // True once, when that time has come.
  bool end_discovery(MonoTime now);
  MonoTime next_timer() const { return discovery_ends_; }

  // Returns the owner. Chooses it first, if there is none yet and enough is known.
  const std::optional<NodeId>& choose();
  const std::optional<NodeId>& chosen() const { return chosen_; }
  // The program has named no node, and no store has been found.
  bool knows_nobody() const { return !chosen_ && owner_.empty() && seeds_.empty(); }
  // Only then is it worth waiting for an owner.
  bool may_find_owner() const { return !knows_nobody() || discovery_ends_ != kNever; }

  // The advert of `store` lists the nodes that it succeeds. True if it becomes the owner.
  bool follow_successor(const NodeId& store, const std::vector<NodeId>& succeeded);

  // A frame shows that `store` knows this node, whose calls it has ignored before. True the first
  // time for each incarnation of `store`.
  bool is_known_by(const NodeId& store, Incarnation incarnation);
  void forget(const NodeId& store) { known_by_.erase(store); }

 private:
  std::optional<NodeId> find() const;
  std::optional<NodeId> store_at(const std::string& endpoint) const;
  std::optional<NodeId> successor_of(const NodeId& node) const;

  const Membership& members_;
  const std::string owner_;
  const std::vector<std::string> seeds_;
  MonoTime discovery_ends_ = kNever;  // kNever: it is over, or there is no beacon.
  std::optional<NodeId> chosen_;
  std::map<NodeId, Incarnation> known_by_;
};

}  // namespace headrace
