#include "core/event/event_router.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/utf8.h"
#include "headrace/limits/events.h"

namespace headrace {
namespace {

tl::unexpected<Error> bad_advert(std::string why) {
  return fail(Code::kProtocol, "invalid list of registrations: " + std::move(why));
}

bool by_node(const auto& holder, NodeId node) { return holder.node < node; }

}  // namespace

std::shared_ptr<const EventRouter::Terms> EventRouter::terms_of(const Interest& interest) {
  Interest key = interest;
  key.topic.clear();
  auto& terms = terms_[key];
  if (terms) return terms;
  // A selector that there is no room for is evaluated by its own node only.
  const bool room = condition_bytes_ + key.where.size() <= limits::kConditionBytes;
  auto condition = room ? Condition::parse(key.where, key.phase) : Condition{};
  condition_bytes_ += key.where.size();
  const bool is_evaluated = !condition.always() || (key.where.empty() && key.phase);
  terms = std::make_shared<const Terms>(Terms{key.sink, std::move(condition), key.group, key.aside, is_evaluated});
  return terms;
}

void EventRouter::add(NodeId node, Known& known, const TopicPattern& pattern,
                      const Interest& interest) {
  const auto [held, is_new] = known.interests.try_emplace(interest);
  update(held->second, interest);
  if (!is_new) return;
  ++changes_;
  Standing& standing = tree_.at(pattern);
  standing.topic = interest.topic;
  auto& holders = standing.holders;
  const auto at = std::lower_bound(holders.begin(), holders.end(), node, by_node<Holder>);
  holders.insert(at, {node, terms_of(interest), &held->second});
}

void EventRouter::update(Held& held, const Interest& interest) {
  if (held.id == interest.id && held.is_routed != interest.is_paused) return;
  if (held.id != interest.id) held = {interest.id};
  held.is_routed = !interest.is_paused;
  ++changes_;
}

// From the tree; `known` is the caller's.
void EventRouter::remove(NodeId node, const Interest& interest) {
  ++changes_;
  const auto pattern = *TopicPattern::parse(interest.topic);
  auto& holders = tree_.at(pattern).holders;
  const auto terms = terms_of(interest);
  const auto at = std::find_if(
      std::lower_bound(holders.begin(), holders.end(), node, by_node<Holder>), holders.end(),
      [&](const Holder& holder) { return holder.terms == terms; });
  holders.erase(at);
  tree_.prune(pattern);
  if (terms.use_count() > 2) return;  // here and in terms_
  Interest key = interest;
  key.topic.clear();
  condition_bytes_ -= key.where.size();
  terms_.erase(key);
}

Result<void> EventRouter::set_advert(NodeId node, const RegistrationAdvert& advert) {
  const auto& interests = advert.interests;
  if (interests.size() > limits::kRegistrations) {
    return bad_advert(std::to_string(interests.size()) + " topics, more than " +
                      std::to_string(limits::kRegistrations));
  }
  std::map<Interest, Held> nothing;
  const auto before = known_.find(node);
  auto& old = before == known_.end() ? nothing : before->second.interests;
  std::vector<std::pair<Held*, const Interest*>> kept;
  std::vector<std::pair<TopicPattern, const Interest*>> added;
  std::vector<Interest> removed;
  auto was = old.begin();
  for (const auto& interest : interests) {
    if (&interest != &interests.front() && *(&interest - 1) >= interest)
      return bad_advert(shown(interest.topic) + " is out of order");
    for (; was != old.end() && was->first < interest; ++was) removed.push_back(was->first);
    if (was != old.end() && was->first == interest) {
      kept.emplace_back(&was++->second, &interest);
      continue;
    }
    auto pattern = TopicPattern::parse(interest.topic);
    if (!pattern) return bad_advert(pattern.error().message);
    added.emplace_back(std::move(*pattern), &interest);
  }
  for (; was != old.end(); ++was) removed.push_back(was->first);
  Known& known = known_[node];
  known.version = advert.version;
  known.is_absent = false;
  for (const auto& [held, interest] : kept) update(*held, *interest);
  for (const auto& interest : removed) {
    known.interests.erase(interest);
    remove(node, interest);
  }
  for (const auto& [pattern, interest] : added) add(node, known, pattern, *interest);
  return {};
}

Result<void> EventRouter::change_interest(NodeId node, const InterestChange& change) {
  auto pattern = TopicPattern::parse(change.interest.topic);
  if (!pattern) return fail(std::move(pattern.error()));
  Known& known = known_[node];
  if (change.held) {
    add(node, known, *pattern, change.interest);
  } else if (known.interests.erase(change.interest) > 0) {
    remove(node, change.interest);
  }
  return {};
}

void EventRouter::remove(NodeId node) {
  const auto known = known_.extract(node);
  if (known.empty()) return;
  for (const auto& [interest, held] : known.mapped().interests) remove(node, interest);
}

bool EventRouter::set_absent(NodeId node) {
  const auto known = known_.find(node);
  if (known == known_.end() || std::exchange(known->second.is_absent, true)) return false;
  for (auto& [interest, held] : known->second.interests) held.is_routed = false;
  ++changes_;
  return true;
}

wire::Tally EventRouter::take_tally(NodeId node, std::size_t unsettled) {
  wire::Tally tally{unsettled == 0};
  const auto known = known_.find(node);
  if (known == known_.end()) return tally;
  std::vector<Held*> untold;
  for (auto& [interest, held] : known->second.interests) {
    if (held.id != 0 && interest.group.empty() && held.told != held.events && held.events >= unsettled)
      untold.push_back(&held);
  }
  if (untold.size() > wire::Tally::kMostCounts) {
    std::ranges::stable_sort(untold, {}, &Held::tallied_in);
    untold.resize(wire::Tally::kMostCounts);
  }
  ++tallies_;
  for (Held* held : untold) {
    tally.counts.push_back({held->id, held->events - unsettled});
    held->tallied_in = tallies_;
    if (tally.is_exact) held->told = held->events;
  }
  return tally;
}

void EventRouter::repeat_tally(NodeId node) {
  const auto known = known_.find(node);
  if (known == known_.end()) return;
  for (auto& [interest, held] : known->second.interests) {
    if (held.events > 0) held.told.reset();
  }
}

void EventRouter::reset_tally(NodeId node) {
  const auto known = known_.find(node);
  if (known == known_.end()) return;
  for (auto& [interest, held] : known->second.interests) held = {held.id, held.is_routed};
}

void EventRouter::gone(NodeId node, std::string_view topic, unsigned depth, std::uint64_t version) {
  const auto at = known_.find(node);
  if (at == known_.end() || at->second.version >= version || !Topic::check(topic)) return;
  auto& interests = at->second.interests;
  std::vector<Interest> gone;
  tree_.walk(topic, [&](std::size_t level, const Standing& standing) {
    for (auto one = interests.lower_bound({standing.topic, false, false}); one != interests.end(); ++one) {
      if (one->first.topic != standing.topic) break;
      if (one->first.sink || level >= depth) gone.push_back(one->first);
    }
  });
  for (const auto& interest : gone) {
    interests.erase(interest);
    remove(node, interest);
  }
}

// The delivered depth; 0 also if nothing counts.
std::size_t EventRouter::delivered(std::string_view topic, Scope scope, bool with_unrouted) const {
  std::size_t delivered = scope.delivered;
  const auto counts = [&](const Holder& holder) {
    return (holder.held->is_routed || with_unrouted) && !holder.terms->aside && (!scope.local || holder.node == self_);
  };
  tree_.walk(topic, [&](std::size_t level, const Standing& standing) {
    if (level > delivered && std::ranges::any_of(standing.holders, counts)) delivered = level;
  });
  return delivered;
}

Result<Route> EventRouter::route(std::string_view topic, Scope scope, std::vector<RouteCounter>* counters) const {
  if (auto valid = Topic::check(topic); !valid) return fail(std::move(valid.error()));
  const auto depth = delivered(topic, scope);
  const auto unrouted_depth = counters != nullptr ? delivered(topic, scope, true) : depth;
  RouteBuilder route(self_, static_cast<unsigned>(depth));
  tree_.walk(topic, [&](std::size_t level, const Standing& standing) {
    for (const auto& [node, terms, held] : standing.holders) {
      if (scope.local && (node != self_ || !held->is_routed)) continue;
      if (!terms->sink && level != (held->is_routed ? depth : unrouted_depth)) continue;
      if (held->is_routed) route.add(node, terms->condition, terms->group);
      if (counters != nullptr && held->id != 0 && terms->group.empty() && terms->is_evaluated)
        route.count(held->events, terms->condition);
    }
  });
  return route.build(counters);
}

bool EventRouter::offers(const Interest& interest, std::string_view topic) const {
  std::optional<std::size_t> own;
  tree_.walk(topic, [&](std::size_t level, const Standing& standing) {
    if (standing.topic == interest.topic) own = level;
  });
  return own && (interest.sink || *own == delivered(topic));
}

std::size_t EventRouter::match_count(std::string_view topic, Scope scope) const {
  const auto found = route(topic, scope);
  return found ? found->reach(self_) : 0;
}

}  // namespace headrace
