#include "core/router/lookup_hint.h"

#include <algorithm>

namespace headrace {

LookupHint LookupHint::of(const NodeContext& node, const std::vector<OwnerInfo>& all) {
  std::vector<std::pair<MonoTime, NodeId>> online;
  for (const auto& member : node.membership.members()) {
    if (member.live() && member.about().has_store && member.id() != node.config.id)
      online.emplace_back(member.since, member.id());
  }
  std::ranges::sort(online, std::greater{});
  online.resize(std::min(online.size(), kOwners));
  LookupHint hint{node.jobs_travel};
  for (const auto& owner : online) hint.owners.push_back(owner.second);
  for (const OwnerInfo& owner : all) {
    if (owner.away && hint.offline.size() < kOwners) hint.offline.push_back(owner.id);
  }
  // A caller is most likely to remember the owners that this node still lists as members.
  hint.retired.assign(node.membership.retired().begin(), node.membership.retired().end());
  std::ranges::partition(hint.retired,
                         [&](const NodeId& id) { return node.membership.find(id) != nullptr; });
  hint.retired.resize(std::min(hint.retired.size(), kOwners));
  return hint;
}

}  // namespace headrace
