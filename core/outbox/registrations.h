// Registrations: the cluster's durable registrations, and the routing of events to them. The rule
// is that of best-effort events (core/event/event_router.h), applied to durable registrations only.
#pragma once

#include <map>
#include <vector>

#include "core/call/durable_codec.h"
#include "core/call/event_row.h"
#include "core/selector/selector.h"
#include "core/topic/topic_tree.h"
#include "core/turn/turn.h"

namespace headrace::outbox {

class Line;
class Stream;

// The prefix of a registration's shared record. The node's ID, a dot and the name follow.
inline constexpr std::string_view kDurableRecords = "$durable.";

struct Registered {
  NodeId node;
  DurableRecord record;
  TopicPattern pattern;
  Selector where;
  Stream* stream = nullptr;
  const Line* inbox = nullptr;  // Only for a registration of this node.

  // The message of kInvalid names the value and the broken rule.
  static Result<Registered> make(const NodeId& node, const std::string& name, DurableRecord record);
  bool selects(const EventRow& event) const;
  std::uint64_t backlog_bytes() const;  // On this node, in the stream and the inbox.
  // A registration with a `count`, or with an inverted `every`, must be sent every event.
  bool sees_all() const {
    return record.wanted.count || (record.wanted.every > Micros{0} && !record.wanted.phase);
  }
};

class Registrations final {
 public:
  struct Route {
    unsigned depth = 0;  // The topic level at which a registration claims the event.
    std::vector<const Registered*> to{};
    bool is_matched =
        false;  // A registration covers the topic, though a filter may reject the event.

    void append(Turn& turn, Bytes& row) const;  // To the stream of each destination.
  };

  void set(const std::string& name, Registered registration);
  bool remove(const NodeId& node, const std::string& name);
  const Registered* find(const NodeId& node, const std::string& name) const;
  std::size_t size() const { return all_.size(); }
  // Route::is_matched for an event at `topic`, which may have to stay at the node `only`.
  bool matches(std::string_view topic, const NodeId* only) const;
  // The result is valid until the next call.
  const Route& route(const EventRow& event);

 private:
  std::map<std::pair<NodeId, std::string>, Registered> all_;
  TopicTree<std::vector<const Registered*>> tree_;
  std::vector<std::pair<std::size_t, const Registered*>> met_;  // Reused to avoid allocations.
  Route route_;
};

}  // namespace headrace::outbox
