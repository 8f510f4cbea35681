// Registrations: the durable ones of a cluster, and which of them an event is for. The walk is that of
// plain events (core/event/event_router.h), over these alone. Plain state.
#pragma once

#include <map>
#include <vector>

#include "core/call/durable_codec.h"
#include "core/call/event_row.h"
#include "core/selector/selector.h"
#include "core/topic/topic_tree.h"

namespace headrace::outbox {

class Stream;

// And its node's id, a dot and its name: the shared record of a registration.
inline constexpr std::string_view kDurableRecords = "$durable.";

struct Registered {
  NodeId node;
  DurableRecord record;
  TopicPattern pattern;
  Selector where;
  Stream* stream = nullptr;

  // kInvalid, naming the value and the rule.
  static Result<Registered> make(const NodeId& node, const std::string& name, DurableRecord record);
  bool selects(const EventRow& event) const;
  // Who counts evaluations, or acts on what only its own node would refuse, is sent each event.
  bool sees_all() const {
    return record.wanted.count || (record.wanted.every > Micros{0} && !record.wanted.phase);
  }
};

class Registrations final {
 public:
  struct Route {
    unsigned depth = 0;  // at which it counts as delivered
    std::vector<const Registered*> to{};
  };

  void set(const std::string& name, Registered registration);
  bool remove(const NodeId& node, const std::string& name);
  const Registered* find(const NodeId& node, const std::string& name) const;
  std::size_t size() const { return all_.size(); }
  // Stands until the next one.
  const Route& route(const EventRow& event);

 private:
  std::map<std::pair<NodeId, std::string>, Registered> all_;
  TopicTree<std::vector<const Registered*>> tree_;
  std::vector<std::pair<std::size_t, const Registered*>> met_;  // kept for its memory
  Route route_;
};

}  // namespace headrace::outbox
