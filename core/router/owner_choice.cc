#include "core/router/owner_choice.h"

#include <algorithm>
#include <utility>

#include "core/context/node_advert.h"

namespace headrace {
namespace {

bool is_live_store(const MemberRecord& member) { return member.live() && member.about().has_store; }

}  // namespace

bool OwnerChoice::end_discovery(MonoTime now) {
  if (now < discovery_ends_) return false;
  discovery_ends_ = kNever;
  return true;
}

const std::optional<NodeId>& OwnerChoice::choose() {
  if (chosen_) return chosen_;
  const auto found = find();
  // The advert tells which calls the owner's release understands.
  if (found && (members_.has_view() || !members_.advert(*found).empty())) chosen_ = found;
  return chosen_;
}

std::optional<NodeId> OwnerChoice::find() const {
  if (!owner_.empty()) return store_at(owner_);
  for (const auto& seed : seeds_) {
    if (const auto store = store_at(seed)) return store;
    // The first seed with a store is the owner, even if a later seed answers sooner.
    if (!members_.ready() && members_.met_at(seed).is_zero()) return {};
  }
  // Any other store will do. To choose the same one at each start, all of them must be known.
  if (!members_.ready() || (discovery_ends_ != kNever && !members_.has_view())) return {};
  std::optional<NodeId> lowest;
  for (const auto& member : members_.members()) {
    if (is_live_store(member) && (!lowest || member.id() < *lowest)) lowest = member.id();
  }
  return lowest ? successor_of(*lowest).value_or(*lowest) : lowest;
}

// A node may tell another of its addresses than the one that was dialled, so both count.
std::optional<NodeId> OwnerChoice::store_at(const std::string& endpoint) const {
  const auto met = members_.met_at(endpoint);
  for (const auto& member : members_.members()) {
    if (!is_live_store(member)) continue;
    if (member.id() == met || member.about().control_endpoint == endpoint) {
      return successor_of(member.id()).value_or(member.id());
    }
  }
  return met.is_zero() ? std::nullopt : successor_of(met);
}

std::optional<NodeId> OwnerChoice::successor_of(const NodeId& node) const {
  for (const auto& member : members_.members()) {
    if (!is_live_store(member)) continue;
    const auto advert = decode_advert(members_.advert(member.id()));
    if (advert && std::ranges::count(advert->succeeds, node) > 0) return member.id();
  }
  return {};
}

bool OwnerChoice::follow_successor(const NodeId& store, const std::vector<NodeId>& succeeded) {
  if (!chosen_ || std::ranges::count(succeeded, *chosen_) == 0) return false;
  chosen_ = store;
  return true;
}

bool OwnerChoice::is_known_by(const NodeId& store, Incarnation incarnation) {
  return std::exchange(known_by_[store], incarnation) != incarnation;
}

}  // namespace headrace
