#include "core/client/owner_rule.h"

namespace headrace::client {
namespace {

// Empty if the node runs release 0.3, which gives only the ID of another owner.
const std::string& owner_name_of(const Greeting& node) {
  return owner_of(node) == node.id ? node.name : node.owner_name;
}

}  // namespace

NodeId owner_of(const Greeting& node) {
  const bool is_own = node.has_store && !supports(node.level(), Feature::kReplicaSets);
  return is_own ? node.id : node.owner;
}

bool needs_owner(const call::Any& call) {
  if (const auto* find = std::get_if<call::FindJobs>(&call)) return find->addressee().is_zero();
  if (const auto* change = std::get_if<call::ChangeJobs>(&call)) return change->owner.is_zero();
  const auto* schedule = std::get_if<call::ChangeSchedule>(&call);
  return schedule != nullptr ? schedule->how == call::ChangeSchedule::How::kSet : call::adds(call);
}

bool may_find_owner(const Greeting& node) {
  return node.owner.is_zero() && supports(node.level(), Feature::kReplicaSets);
}

OwnerRule::Fit OwnerRule::fit(const Greeting& node) const {
  if (has_demand()) return is_demanded(node) ? Fit::kPreferred : Fit::kRefused;
  if (node.owner_is_set || (!set_.is_zero() && node.owner == set_)) return Fit::kPreferred;
  if (!set_.is_zero() && !is_released_by(node)) return Fit::kRefused;
  // A store of release 0.3 that has another owner is most likely a host.
  const bool may_be_host = node.has_store && !node.owner.is_zero() && owner_name_of(node).empty();
  return may_be_host ? Fit::kPreferred : Fit::kAllowed;
}

bool OwnerRule::is_demanded(const Greeting& node) const {
  const NodeId owner = owner_of(node);
  if (owner.is_zero()) return false;
  if (owner == met_ || NodeId::parse(demanded_) == owner) return true;
  // A single disk that takes the name of the set is not that set.
  return owner_name_of(node) == demanded_ && (set_.is_zero() || node.owner_is_set);
}

// A store leaves its set only at an operator's command. If the client has no other endpoint, that
// command holds for the client too.
bool OwnerRule::is_released_by(const Greeting& node) const {
  return node.set_is_gone ||
         (!has_fallbacks_ && node.has_store && node.id == set_reached_at_ && !node.owner.is_zero());
}

void OwnerRule::follow(const Greeting& node) {
  if (fit(node) == Fit::kRefused) return;
  if (has_demand()) met_ = owner_of(node);
  if (node.owner_is_set) {
    set_ = node.owner;
    set_name_ = owner_name_of(node);
    set_reached_at_ = node.id;
  } else if (node.owner != set_) {
    set_ = {};
  }
}

bool OwnerRule::is_hopeless(const Greeting& node) const {
  return has_demand() && met_.is_zero() && !may_find_owner(node);
}

std::string OwnerRule::why_refused(const Greeting& node) const {
  const NodeId owner = owner_of(node);
  std::string why = "node " + node.name;
  if (owner.is_zero()) {
    why += " names no owner";
  } else if (owner == node.id) {
    why += " stores jobs on its own disk";
  } else if (node.owner_name.empty()) {
    why += " runs release 0.3, and names its owner only by the ID " + owner.hex();
  } else {
    why += " stores jobs at " + node.owner_name;
  }
  if (has_demand()) {
    return "this client demands the owner " + demanded_ + ", but " + why +
           "; check the option `owner`, or give the endpoint of a node that uses this owner";
  }
  return "this client keeps its jobs in the replica set " + set_name_ + ", but " + why +
         "; start a host of the set, or connect again to accept another owner";
}

}  // namespace headrace::client
