#include "core/event/route.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "headrace/limits/events.h"

namespace headrace {

Condition Condition::parse(std::string_view where, bool phase) {
  auto question = NamedFilter::take(where);
  auto selector = Selector::parse(where);
  return selector ? Condition{std::move(*selector), phase, std::move(question)} : Condition{};
}

std::size_t Route::reach(NodeId self) const {
  std::set<NodeId> nodes(remotes.begin(), remotes.end());
  if (local) nodes.insert(self);
  for (const auto& wisher : wishers) nodes.insert(wisher.node);
  for (const auto& group : groups) {
    for (const auto& member : group.members) nodes.insert(member.node);
  }
  return nodes.size();
}

RouteBuilder::Key RouteBuilder::key_of(const Condition& condition) {
  const auto asks = condition.question ? std::string_view(condition.question->text()) : std::string_view();
  return {condition.where.text(), asks, condition.phase};
}

std::uint32_t RouteBuilder::place(const Condition& condition) {
  const auto next = static_cast<std::uint32_t>(route_.conditions.size());
  const auto [at, is_new] = places_.try_emplace(key_of(condition), next);
  if (is_new) route_.conditions.push_back(condition);
  return at->second;
}

std::vector<RouteCounter> RouteBuilder::place_counters() {
  std::vector<RouteCounter> counters;
  const auto most = route_.conditions.size() + limits::kConditionsPerNode;
  for (const auto& [events, condition] : counted_) {
    if (condition->always()) {
      counters.push_back({events});
    } else if (places_.contains(key_of(*condition)) || (!condition->question && route_.conditions.size() < most)) {
      counters.push_back({events, place(*condition)});
    }
  }
  return counters;
}

// What all offers to one node in one group come to.
Route::Wisher RouteBuilder::wisher(std::vector<Offer>::const_iterator begin,
                                   std::vector<Offer>::const_iterator end) {
  Route::Wisher wisher{begin->node, {}};
  const bool all =
      std::any_of(begin, end, [](const Offer& offer) { return offer.condition->always(); });
  // Beyond that, evaluating here costs more than a frame that nobody wants.
  if (all || end - begin > static_cast<std::ptrdiff_t>(limits::kConditionsPerNode)) return wisher;
  for (auto at = begin; at != end; ++at) wisher.conditions.push_back(place(*at->condition));
  return wisher;
}

Route RouteBuilder::build(std::vector<RouteCounter>* counters) {
  for (const auto& offer : offers_) {
    if (offer.condition->question) place(*offer.condition);  // also for a node that gets each event
  }
  const auto key = [](const Offer& offer) { return std::tie(*offer.group, offer.node); };
  std::stable_sort(offers_.begin(), offers_.end(),
                   [&](const Offer& a, const Offer& b) { return key(a) < key(b); });
  for (auto at = offers_.cbegin(); at != offers_.cend();) {
    const auto end = std::find_if(at, offers_.cend(),
                                  [&](const Offer& offer) { return key(offer) != key(*at); });
    auto wisher = this->wisher(at, end);
    const auto& group = *at->group;
    at = end;
    if (!group.empty()) {
      auto& groups = route_.groups;
      if (groups.empty() || groups.back().name != group) groups.push_back({group, {}});
      groups.back().members.push_back(std::move(wisher));
    } else if (!wisher.conditions.empty()) {
      route_.wishers.push_back(std::move(wisher));
    } else if (wisher.node == self_) {
      route_.local = true;
    } else {
      route_.remotes.push_back(wisher.node);
    }
  }
  if (counters != nullptr) *counters = place_counters();
  return std::move(route_);
}

}  // namespace headrace
