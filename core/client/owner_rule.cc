#include "core/client/owner_rule.h"

namespace headrace::client {
namespace {

const std::string& owner_name_of(const Greeting& node) {
  return node.owner == node.id ? node.name : node.owner_name;
}

}  // namespace

bool needs_owner(const call::Any& call) {
  if (const auto* find = std::get_if<call::FindJobs>(&call)) return find->addressee().is_zero();
  if (const auto* change = std::get_if<call::ChangeJobs>(&call)) return change->owner.is_zero();
  const auto* schedule = std::get_if<call::ChangeSchedule>(&call);
  return schedule != nullptr ? schedule->how == call::ChangeSchedule::How::kSet : call::adds(call);
}

bool may_find_owner(const Greeting& node) { return node.owner.is_zero(); }

OwnerRule::Fit OwnerRule::fit(const Greeting& node) const {
  if (has_demand()) return is_demanded(node) ? Fit::kPreferred : Fit::kRefused;
  if (node.owner_is_set || (!set_.is_zero() && node.owner == set_)) return Fit::kPreferred;
  return set_.is_zero() || is_released_by(node) ? Fit::kAllowed : Fit::kRefused;
}

bool OwnerRule::is_demanded(const Greeting& node) const {
  const NodeId owner = node.owner;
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
  if (has_demand()) met_ = node.owner;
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
  const NodeId owner = node.owner;
  std::string why = "node " + node.name;
  if (owner.is_zero()) {
    why += " names no owner";
  } else if (owner == node.id) {
    why += " stores jobs on its own disk";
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
