// OwnerRouting: decides whether a call is served by the node's own store or by its owner, and whether
// the owner can take the call now. It also explains why a call waits for the owner.
//
// It holds the choice of the owner and what the adverts say about possible owners. It sends nothing
// and changes no call. Owned by the CallRouter and called by its thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/context/new_durables.h"
#include "core/router/owner_choice.h"
#include "core/router/pending_calls.h"

namespace headrace {

struct NodeAdvert;

class OwnerRouting final {
 public:
  enum class Route : std::uint8_t { kOwnStore, kOwner, kOwnerIfAlive };

  // `node` must outlive this object.
  explicit OwnerRouting(NodeContext& node) : node_(node), choice_(node) {}
  // Call this first, and once. `store` is null if the node has none.
  void open(const StorePort* store, UsedSet::Start start);

  // --- Who the owner is.
  OwnerChoice& choice() { return choice_; }
  const OwnerChoice& choice() const { return choice_; }
  // The node that stores the jobs which are added here from now on. Zero if that is not known yet.
  NodeId owner_of_new_jobs() const;
  // Fills in the fields about the owner, and first chooses an owner if it can. `set` is that of
  // call::Hello.
  void describe_owner(const NodeId& set, Greeting& greeting);
  bool owner_is_alive() const;
  bool is_undissolved_set(const NodeId& node) const;

  // --- What the adverts say.
  void on_advert(const NodeId& node, const NodeAdvert& advert);
  // The value of Transact::announced, for a publish that goes to the owner.
  Bytes announce_durables() const { return new_durables_.announce(node_.turn.mono); }

  // --- Where a call without an addressee goes.
  // These two are for a node with a store.
  Route route_of(const Caller& caller, const call::Any& call) const;
  bool goes_to_owner(const Caller& caller, const call::Any& call) const;
  // For a call that any store can answer. Returns zero, which means this node's owner, unless that
  // owner cannot answer and another store can.
  NodeId any_owner(const call::Any& call);
  // Fails with Reason::kOtherOwner if the call is an add that demands another owner than `owner`.
  Result<void> check_demand(call::Any& call, const NodeId& owner) const;

  // --- Whether a forwarded call must wait, and why.
  bool awaits_hand_over() const;
  // Call this once in each turn. True in the turn in which awaits_hand_over() has become false.
  bool notice_end_of_hand_over();
  // Such a call is sent when the owner is reported as reachable again.
  bool is_held_back(const PendingCalls::Entry& call) const;
  bool waits_for_set(const PendingCalls::Entry& call) const;
  // Empty unless the call waits for a set in trouble, for a named owner or for a hand-over.
  std::string owner_trouble(const PendingCalls::Entry& call) const;
  // The error for a call that could not be sent.
  Error why_not_asked(const PendingCalls::Entry& call) const;

 private:
  bool has_stored_all(const std::vector<NewJob>& jobs) const;
  bool looks_in_set_first(const JobId& job) const;

  NodeContext& node_;
  const StorePort* store_ = nullptr;
  OwnerChoice choice_;
  NewDurables new_durables_;
  bool awaited_hand_over_ = false;  // As of the end of the last turn.
};

}  // namespace headrace
