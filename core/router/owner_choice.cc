#include "core/router/owner_choice.h"

#include <algorithm>
#include <utility>

#include "core/context/node_advert.h"
#include "core/context/owner_name.h"
#include "headrace/limits/fields.h"

namespace headrace {
namespace {

bool is_live_store(const MemberRecord& member) { return member.live() && member.about().has_store; }

}  // namespace

void OwnerChoice::open(const StorePort* store, UsedSet::Start start, MonoTime now) {
  store_ = store;
  if (store != nullptr) used_set_.open(*store, std::move(start));
  const PeerConfig& config = node_.config;
  if (is_node_name(config.owner) && !config.is_replica_set) name_ = config.owner;
  if (store == nullptr && config.discovery > Millis{0}) discovery_ends_ = now + config.discovery;
  review();
}

bool OwnerChoice::knows_nobody() const {
  return !chosen_ && node_.config.owner.empty() && node_.config.seeds.empty();
}

bool OwnerChoice::end_discovery(MonoTime now) {
  if (now < discovery_ends_) return false;
  discovery_ends_ = kNever;
  return true;
}

const std::optional<NodeId>& OwnerChoice::choose() {
  if (chosen_ || store_ != nullptr) return chosen_;
  find_named();
  const auto found = find();
  // The advert tells whether the store uses a replica set.
  if (found && (members_.has_view() || !members_.advert(*found).empty())) chosen_ = resolve(*found);
  return chosen_;
}

std::optional<NodeId> OwnerChoice::find() const {
  if (!name_.empty()) return named_.is_zero() ? std::nullopt : std::optional(named_);
  if (!node_.config.owner.empty()) return store_at(node_.config.owner);
  if (const auto set = seed_of_a_set()) return set;
  // The first seed with a store is the owner, unless a seed that answers later leads to a set.
  if (node_.config.seeds.size() > 1 && !members_.ready()) return {};
  // A store that is written off gets no cluster settings, so much of its work waits.
  const auto is_written_off = [&](const NodeId& id) {
    return node_.owners.role(id).is_written_off;
  };
  for (const auto& seed : node_.config.seeds) {
    if (const auto store = store_at(seed); store && !is_written_off(*store)) return store;
  }
  // Any other store will do. To choose the same one at each start, all of them must be known.
  if (!members_.ready() || (discovery_ends_ != kNever && !members_.has_view())) return {};
  const auto rank = [&](const NodeId& id) { return std::pair(is_written_off(id), id); };
  std::optional<NodeId> lowest;
  for (const auto& member : members_.members()) {
    // A set counts through its hosts, so that its random ID does not change anybody's choice.
    if (!is_live_store(member) || node_.owners.is_set(member.id())) continue;
    if (!lowest || rank(member.id()) < rank(*lowest)) lowest = member.id();
  }
  return lowest ? successor_of(*lowest).value_or(*lowest) : lowest;
}

// The first seed that leads to a replica set.
std::optional<NodeId> OwnerChoice::seed_of_a_set() const {
  for (const auto& seed : node_.config.seeds) {
    const auto store = store_at(seed);
    if (store && node_.owners.is_set(resolve(*store))) return store;
    // An earlier seed may lead to another set.
    if (!members_.ready() && members_.met_at(seed).is_zero()) break;
  }
  return {};
}

// Where a node without a store goes from its present owner.
NodeId OwnerChoice::follow(const NodeId& owner) const {
  const NodeId next = resolve(owner);
  if (!node_.config.owner.empty() || !node_.owners.is_outside_sets(next)) return next;
  const auto seed = seed_of_a_set();
  return seed ? resolve(*seed) : next;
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
  if (store_ != nullptr) {
    const NodeId last = store_->successor(node);
    return last == node ? std::nullopt : std::optional(last);
  }
  for (const auto& member : members_.members()) {
    if (!is_live_store(member)) continue;
    const auto advert = decode_advert(members_.advert(member.id()));
    if (advert && std::ranges::count(advert->succeeds, node) > 0) return member.id();
  }
  return {};
}

// A set comes before a node of the same name. A node that is offline may have been replaced by
// another of its name, so only an ID finds such a node.
void OwnerChoice::find_named() {
  if (!awaits_name()) return;
  named_ = node_.owners.find_set(name_);
  if (!named_.is_zero()) return;
  const auto id = NodeId::parse(name_);
  for (const auto& member : members_.members()) {
    if (!member.about().has_store) continue;
    const bool meant = id == member.id() || (member.live() && member.about().name == name_);
    if (meant && (named_.is_zero() || member.id() < named_)) named_ = member.id();
  }
  if (named_.is_zero() && id && successor_of(*id)) named_ = *id;
}

// Follows successors and the owners that stores use. If stores name each other in a circle, the
// one with the lowest ID keeps the jobs.
NodeId OwnerChoice::resolve(NodeId node) const {
  std::vector<NodeId> path;
  while (path.size() < limits::kMembers) {
    node = successor_of(node).value_or(node);
    if (const auto at = std::ranges::find(path, node); at != path.end())
      return *std::min_element(at, path.end());
    const NodeId uses = node == node_.config.id ? wanted() : node_.owners.role(node).uses;
    if (uses.is_zero() || outdated_use_ == std::pair(node, uses)) break;
    path.push_back(std::exchange(node, uses));
  }
  return node;
}

NodeId OwnerChoice::wanted() const {
  if (store_ == nullptr) return {};
  if (!name_.empty()) return named_;
  return used_set_.get() ? used_set_.get()->id : NodeId{};
}

void OwnerChoice::review() {
  if (store_ == nullptr && !chosen_) return;
  used_set_.review();
  find_named();
  const NodeId self = node_.config.id;
  const NodeId target = store_ == nullptr    ? follow(*chosen_)
                        : wanted().is_zero() ? self
                                             : resolve(self);
  next_.reset();
  if (target == chosen_.value_or(self)) return;
  if (!chosen_) {
    chosen_ = target;
    return;
  }
  // The jobs that this node has added at a store must reach the store's own owner first.
  const OwnerRole& role = node_.owners.role(*chosen_);
  const bool has_earlier_jobs = !role.uses.is_zero() && !role.handed_over &&
                                node_.is_live(*chosen_) && !successor_of(*chosen_);
  if (!has_earlier_jobs || target == self) next_ = target;
}

void OwnerChoice::end_change() {
  chosen_ = std::exchange(next_, {});
  if (chosen_ == node_.config.id) chosen_.reset();
  awaits_successor_ = false;
}

bool OwnerChoice::is_known_by(const NodeId& store, Incarnation incarnation) {
  return std::exchange(known_by_[store], incarnation) != incarnation;
}

}  // namespace headrace
