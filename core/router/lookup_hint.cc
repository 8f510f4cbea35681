#include "core/router/lookup_hint.h"

#include <algorithm>

namespace headrace {

LookupHint LookupHint::of(const NodeContext& node) {
  std::vector<std::pair<MonoTime, NodeId>> online;
  for (const auto& member : node.membership.members()) {
    if (member.live() && member.about().has_store && member.id() != node.config.id)
      online.emplace_back(member.since, member.id());
  }
  std::ranges::sort(online, std::greater{});
  online.resize(std::min(online.size(), kOwners));
  LookupHint hint{node.jobs_travel};
  for (const auto& owner : online) hint.owners.push_back(owner.second);
  return hint;
}

}  // namespace headrace
