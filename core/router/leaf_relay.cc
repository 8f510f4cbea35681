// Calls between a leaf and a node that has no link to that leaf. A store carries such a call.
//
// The asking node does not know which stores the leaf has reached. It asks one store after the
// other, and takes the first answer. Only calls that change nothing are relayed.
#include <algorithm>

#include "core/router/call_router.h"

namespace headrace {

// A store passes on another node's call only to or from a leaf, so no call travels in a circle.
bool CallRouter::relays_for(const PendingCalls::Entry& call, const NodeId& to) const {
  return call.relayable && store_ != nullptr && (call.caller.leaf || node_.membership.is_leaf(to));
}

// A node that is unknown here may be a leaf, or may be a member if this node is a leaf.
bool CallRouter::needs_relay(const PendingCalls::Entry& call) const {
  if (!call.relayable || call.caller.kind == Caller::Kind::kNode || node_.is_live(call.to))
    return false;
  return node_.membership.find(call.to) == nullptr || node_.membership.is_leaf(call.to);
}

// Prefers the stores that were asked least often, and then those that nobody suspects.
std::optional<NodeId> CallRouter::choose_relay(Ticket ticket) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  if (!call.relays) call.relays = std::make_unique<PendingCalls::Relays>();
  auto& [asked, failed] = *call.relays;
  const auto rank = [&times = asked](const MemberRecord& store) {
    const auto known = times.find(store.id());
    return std::pair(known == times.end() ? 0 : known->second, store.state);
  };
  const MemberRecord* best = nullptr;
  for (const MemberRecord& store : node_.membership.members()) {
    if (!store.about().has_store || !store.live() || store.id() == node_.config.id ||
        failed.contains(store.id()))
      continue;
    if (best == nullptr || rank(store) < rank(*best)) best = &store;
  }
  if (best == nullptr) return std::nullopt;
  // A frozen store must not use up the caller's time.
  if (++asked[best->id()] == 1) pending_calls_.ask_at(ticket, turn_.mono + kAskNextRelay);
  return best->id();
}

}  // namespace headrace
