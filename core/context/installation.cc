#include "core/context/installation.h"

#include <algorithm>

#include "core/context/owner_name.h"
#include "headrace/limits/membership.h"

namespace headrace {

void Installation::remember(const NodeId& store, const std::string& endpoint, bool is_service) {
  if (config_.open_endpoint.empty()) return;
  if (stores_.size() >= limits::kMembers && !stores_.contains(store)) return;
  stores_.insert(store);
  if (is_service) services_[store] = endpoint;
}

// A store at this node's own address is a predecessor, whose death another node has not noticed yet.
void Installation::on_member(const NodeId& id) {
  const MemberRecord* member = membership_.find(id);
  if (member == nullptr || !member->about().has_store) return;
  const auto& about = member->about();
  if (about.control_endpoint != config_.control_endpoint)
    remember(id, about.control_endpoint, about.is_service);
}

wire::Standing Installation::standing() const {
  return {config_.has_store, config_.is_service, is_apart()};
}

bool Installation::may_greet(const NodeId& id, const wire::Standing& other) const {
  if (config_.open_endpoint.empty() || id == config_.id || is_live(id)) return true;
  if (config_.is_service && other.is_service)
    return stores_.contains(id) && !membership_.retired().contains(id);
  if (!is_apart()) return !other.is_apart;
  // A node follows its service to a new address, unless another service has taken that one's place.
  const auto runs = [this](const auto& service) { return is_live(service.first); };
  const auto known = services_.find(id);
  return known != services_.end() && known->second != config_.open_endpoint &&
         std::ranges::none_of(services_, runs);
}

bool Installation::is_apart() const {
  if (config_.open_endpoint.empty()) return false;
  if (config_.is_service) return config_.control_endpoint != config_.open_endpoint;
  bool knows_other_service = false;
  for (const auto& [id, endpoint] : services_) {
    if (endpoint != config_.open_endpoint) {
      knows_other_service = knows_other_service || !membership_.retired().contains(id);
    } else if (is_live(id)) {
      return false;
    }
  }
  return knows_other_service || awaits_named_node();
}

// Until a named node has sent its members, that node may belong to any installation.
bool Installation::awaits_named_node() const {
  if (!membership_.ready() || !membership_.silent_seeds().empty()) return true;
  if (config_.has_store || config_.owner.empty() || is_node_name(config_.owner)) return false;
  return membership_.met_at(config_.owner).is_zero() || !membership_.has_view();
}

bool Installation::is_live(const NodeId& id) const {
  const MemberRecord* member = membership_.find(id);
  return member != nullptr && member->live();
}

}  // namespace headrace
