// EventRouter: where an event goes. The publisher decides for the whole cluster, over the adverts
// of all members, itself included.
//
// The walk goes from the exact topic up to the root `*`. The *delivered depth* is the level (see
// TopicTree) of the most specific topic at which anybody holds a registration, sink or not, whatever
// it selects; plain subscriptions (`aside`) don't count. Everything there is offered the event, and
// above it the sinks are, as are subscriptions at any level. A pattern stands at
// the exact level of each topic that it matches, so an event that one matches is delivered there.
// The depth travels with the event, and each destination offers by it (LocalRegistrations): a node
// whose registration the publisher does not know yet loses nothing. Paused interests and those of
// absent nodes take no part in this. Their events are only counted.
//
// Plain state with one owner (the node's event plane). Limits: limits::kRegistrations a member;
// limits::kConditionBytes of selectors: further ones are left to their own nodes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/event/registration/registration_advert.h"
#include "core/event/route.h"
#include "core/topic/topic_tree.h"
#include "core/wire/tally.h"
#include "headrace/error.h"
#include "headrace/ids.h"

namespace headrace {

class EventRouter final {
 public:
  explicit EventRouter(NodeId self) : self_(self) {}

  // Replaces what is known of `node`. kProtocol, with nothing changed, if the advert breaks its
  // rules.
  Result<void> set_advert(NodeId node, const RegistrationAdvert& advert);
  // For this node's own interests, which change one at a time.
  Result<void> change_interest(NodeId node, const InterestChange& change);
  // A member is gone, or begins a new life.
  void remove(NodeId node);
  // Until its next advert, the node's events are only counted. False if that changes nothing.
  bool set_absent(NodeId node);
  // `node`, whose advert has that version, offered the event to nobody: it holds none of what made
  // it a destination. Ignored if its advert of that version is known already.
  void gone(NodeId node, std::string_view topic, unsigned depth, std::uint64_t version);

  // kInvalid if `topic` is not a valid topic: this is where a publish is checked. No destinations
  // is no error. Costs a walk through the tree: keep the answer as long as changes() is the same.
  // `counters` gets the counts that each event of the route must raise, which are valid as long.
  Result<Route> route(std::string_view topic, Scope scope = {}, std::vector<RouteCounter>* counters = nullptr) const;
  // The node's counts that have changed since its last exact tally. `unsettled` events still wait.
  wire::Tally take_tally(NodeId node, std::size_t unsettled);
  void repeat_tally(NodeId node);
  void reset_tally(NodeId node);
  // Whether a registration with that interest, which the router knows, is offered the events there.
  // `topic` must be valid.
  bool offers(const Interest& interest, std::string_view topic) const;
  // Grows whenever an answer of route() may be another than before.
  std::uint64_t changes() const { return changes_; }
  // Nodes that an event there may go to; 0 for what is no topic.
  std::size_t match_count(std::string_view topic, Scope scope = {}) const;

 private:
  // An interest but for its topic. Many agree in it, so it is kept once.
  struct Terms {
    bool sink = false;
    Condition condition;
    std::string group;
    bool aside = false;
    bool is_evaluated = true;  // Otherwise `condition` holds for more events than the interest wants.
  };
  // One interest of one node.
  struct Held {
    std::uint64_t id = 0;
    bool is_routed = true;
    std::uint64_t events = 0;
    std::optional<std::uint64_t> told{};
    std::uint64_t tallied_in = 0;  // The number of the last tally with this count.
  };
  struct Holder {
    NodeId node;
    std::shared_ptr<const Terms> terms;
    Held* held = nullptr;
  };
  // Who is interested in one topic or pattern.
  struct Standing {
    std::string topic;
    std::vector<Holder> holders;  // by node

    bool empty() const { return holders.empty(); }
  };
  struct Known {
    std::uint64_t version = 0;
    std::map<Interest, Held> interests;
    bool is_absent = false;
  };

  std::size_t delivered(std::string_view topic, Scope scope = {}, bool with_unrouted = false) const;
  std::shared_ptr<const Terms> terms_of(const Interest& interest);
  void add(NodeId node, Known& known, const TopicPattern& pattern, const Interest& interest);
  void update(Held& held, const Interest& interest);
  void remove(NodeId node, const Interest& interest);

  NodeId self_;
  TopicTree<Standing> tree_;
  std::unordered_map<NodeId, Known> known_;
  std::map<Interest, std::shared_ptr<const Terms>> terms_;  // by interest, without its topic
  std::size_t condition_bytes_ = 0;
  std::uint64_t changes_ = 0;
  std::uint64_t tallies_ = 0;
};

}  // namespace headrace
