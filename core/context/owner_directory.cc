#include "core/context/owner_directory.h"

#include <algorithm>

namespace headrace {

bool OwnerDirectory::set(const NodeId& node, const OwnerRole& role) {
  if (role == this->role(node)) return false;
  if (role == ordinary_) {
    roles_.erase(node);
  } else {
    roles_[node] = role;
  }
  return true;
}

const OwnerRole& OwnerDirectory::role(const NodeId& node) const {
  const auto at = roles_.find(node);
  return at == roles_.end() ? ordinary_ : at->second;
}

bool OwnerDirectory::is_set(const NodeId& node) const {
  if (node.is_zero()) return false;
  return role(node).is_set || node == kept_.id ||
         std::ranges::any_of(roles_, [&](const auto& one) { return one.second.hosts == node; });
}

NodeId OwnerDirectory::find_set(const std::string& name) const {
  const auto id = NodeId::parse(name);
  NodeId found;
  for (const auto& [host, role] : roles_) {
    if (role.hosts.is_zero() || (role.set_name != name && id != role.hosts)) continue;
    const auto* member = members_.find(host);
    if (member != nullptr && member->live()) return role.hosts;
    found = role.hosts;
  }
  return found;
}

std::optional<HostedSet> OwnerDirectory::find_set_of_namesake(const NodeId& node) const {
  const std::string name = name_of(node);
  std::optional<HostedSet> found;
  for (const auto& [host, role] : roles_) {
    if (role.all_hosts.contains(node)) return {};
    const auto has_name = [&](const auto& one) { return one.second == name; };
    if (!found && std::ranges::any_of(role.all_hosts, has_name))
      found = HostedSet{role.hosts, role.set_name};
  }
  return found;
}

bool OwnerDirectory::is_outside_sets(const NodeId& node) const {
  bool has_set = false;
  for (const auto& [host, role] : roles_) {
    const auto* member = members_.find(host);
    if (role.all_hosts.empty() || member == nullptr || !member->live()) continue;
    if (role.all_hosts.contains(node)) return false;
    has_set = true;
  }
  return has_set && !is_set(node);
}

std::string OwnerDirectory::name_of(const NodeId& node) const {
  if (const auto* member = members_.find(node)) return member->about().name;
  for (const auto& [host, role] : roles_) {
    if (role.hosts == node) return role.set_name;
  }
  return node == kept_.id && !node.is_zero() ? kept_.name : node.hex();
}

std::set<std::string> OwnerDirectory::missing_hosts(const NodeId& set) const {
  std::set<std::string> names;
  for (const auto& [host, role] : roles_) {
    const auto* member = role.hosts == set ? members_.find(host) : nullptr;
    if (member == nullptr) continue;
    if (member->state == MemberState::kAlive) {
      names.insert(role.missing.begin(), role.missing.end());
    } else {
      names.insert(member->about().name);
    }
  }
  return names;
}

std::string OwnerDirectory::trouble_of(const NodeId& node) const {
  if (!is_set(node)) return {};
  const auto* member = members_.find(node);
  const bool runs = member != nullptr && member->state == MemberState::kAlive;
  std::string names;
  for (const auto& name : missing_hosts(node)) names += (names.empty() ? "" : ", ") + name;
  if (runs && names.empty()) return {};
  return "the replica set " + name_of(node) + (runs ? " does not answer" : " has no primary") +
         (names.empty() ? "" : " (missing hosts: " + names + ")") +
         "; a set needs a majority of its hosts, and `headrace replicas list` shows their state";
}

}  // namespace headrace
