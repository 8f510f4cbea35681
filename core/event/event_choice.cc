#include "core/event/event_choice.h"

#include <algorithm>

namespace headrace {

bool EventChoice::holds(std::uint32_t condition) {
  auto& answer = answers_[condition];
  if (answer < 0) answer = route_->conditions[condition].holds(*event_, verdicts_) ? 1 : 0;
  return answer == 1;
}

bool EventChoice::wants(const Route::Wisher& wisher) {
  return wisher.conditions.empty() ||
         std::any_of(wisher.conditions.begin(), wisher.conditions.end(),
                     [this](std::uint32_t condition) { return holds(condition); });
}

const std::vector<EventChoice::Chosen>& EventChoice::choose(const Route& route, NodeId self,
                                                            const SelectorInput& event,
                                                            std::uint64_t turn, const Load& load,
                                                            BytesView verdicts) {
  route_ = &route;
  event_ = &event;
  verdicts_ = verdicts;
  answers_.assign(route.conditions.size(), -1);
  chosen_.clear();
  if (route.local) chosen_.push_back({self, {}});
  for (const auto& node : route.remotes) chosen_.push_back({node, {}});
  for (const auto& wisher : route.wishers) {
    if (wants(wisher)) chosen_.push_back({wisher.node, {}});
  }
  for (const auto& [name, members] : route.groups) {
    const Route::Wisher* best = nullptr;
    std::size_t least = 0;
    for (std::size_t i = 0; i < members.size(); ++i) {
      const auto& member = members[(turn + i) % members.size()];
      if (!wants(member)) continue;
      const auto load_of = load(member.node);
      if (best != nullptr && load_of >= least) continue;
      best = &member;
      least = load_of;
    }
    if (best == nullptr) continue;
    auto at = std::find_if(chosen_.begin(), chosen_.end(),
                           [&](const Chosen& chosen) { return chosen.node == best->node; });
    if (at == chosen_.end()) at = chosen_.insert(at, {best->node, {}});
    at->groups.push_back(name);
  }
  return chosen_;
}

}  // namespace headrace
