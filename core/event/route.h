// Route: where the events of one topic go. Most go to whoever is named in `local` and `remotes`;
// where registrations select events or form groups, that is decided for each event (EventChoice).
// A value.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/event/registration/named_filter.h"
#include "core/selector/selector.h"
#include "headrace/ids.h"

namespace headrace {

struct Condition {
  Selector where{};
  bool phase = true;  // the answer that is wanted, of `where` and `question` together
  NamedFilter::Shared question{};

  // Of an Interest. One that this version can't read holds always: its own node evaluates it.
  static Condition parse(std::string_view where, bool phase);
  bool always() const { return phase && where.selects_all() && !question; }
  // Also if its question is open, for its own node to answer.
  bool holds(const SelectorInput& event, BytesView verdicts) const {
    if (!where.selects(event)) return !phase;
    return (question ? question->verdict_in(verdicts).value_or(phase) : true) == phase;
  }
  bool operator==(const Condition&) const = default;
};

// What narrows the route of a few events.
struct Scope {
  unsigned delivered = 0;  // at this depth, to a durable registration
  bool local = false;      // as if there were no other node
};

struct Route {
  // A node that wants an event if any of its conditions holds; without conditions, each event.
  struct Wisher {
    NodeId node;
    std::vector<std::uint32_t> conditions;  // places in `conditions` below

    bool operator==(const Wisher&) const = default;
  };
  // One of the members gets each event.
  struct Group {
    std::string name;
    std::vector<Wisher> members;

    bool operator==(const Group&) const = default;
  };

  unsigned depth = 0;           // delivered depth; meaningless without destinations
  bool local = false;           // this node gets each event
  std::vector<NodeId> remotes;  // so do these; ascending
  std::vector<Wisher> wishers;  // others, this node perhaps among them
  std::vector<Group> groups;
  std::vector<Condition> conditions;

  bool selective() const { return !conditions.empty() || !groups.empty(); }
  // Nodes that an event may go to.
  std::size_t reach(NodeId self) const;
  bool operator==(const Route&) const = default;
};

// Counts the events of a topic for one interest.
struct RouteCounter {
  static constexpr std::uint32_t kAlways = UINT32_MAX;
  std::uint64_t* events = nullptr;
  std::uint32_t condition = kAlways;  // A place in Route::conditions.
};

// Puts a route together from those that are offered the events of its topic.
class RouteBuilder final {
 public:
  RouteBuilder(NodeId self, unsigned depth) : self_(self) { route_.depth = depth; }

  // `group`: empty for none. Both must outlive this.
  void add(NodeId node, const Condition& condition, const std::string& group) {
    offers_.push_back({node, &condition, &group});
  }
  // The route gets the condition too. The events are not counted if the route would need a further
  // named filter, or more than limits::kConditionsPerNode further conditions.
  void count(std::uint64_t& events, const Condition& condition) { counted_.emplace_back(&events, &condition); }
  Route build(std::vector<RouteCounter>* counters = nullptr);

 private:
  struct Offer {
    NodeId node;
    const Condition* condition;
    const std::string* group;
  };

  Route::Wisher wisher(std::vector<Offer>::const_iterator begin,
                       std::vector<Offer>::const_iterator end);
  using Key = std::tuple<std::string_view, std::string_view, bool>;
  static Key key_of(const Condition& condition);
  std::uint32_t place(const Condition& condition);
  std::vector<RouteCounter> place_counters();

  NodeId self_;
  Route route_;
  std::vector<Offer> offers_;
  std::vector<std::pair<std::uint64_t*, const Condition*>> counted_;
  std::map<Key, std::uint32_t> places_;  // of conditions
};

}  // namespace headrace
