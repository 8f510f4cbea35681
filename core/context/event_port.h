// Where a Peer hands over what concerns events. Implemented by the event plane of a node (which other threads enter
// too, so it locks) and by the simulator's.
//
// Called on the Peer's thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/call/activity_calls.h"
#include "core/call/event_row.h"
#include "core/turn/turn.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/registration.h"

namespace headrace {

class EventPort {
 public:
  virtual ~EventPort() = default;

  // The registrations of a member as it advertises them (core/event), in its incarnation; replaces earlier ones.
  virtual void set_member(const NodeId& node, Incarnation life, BytesView registrations) = 0;
  // Dead, left, or started anew: its registrations are void and its lane is over.
  virtual void remove_member(const NodeId& node) = 0;
  // Like remove_member(), for a member that has left. Its last events and replies may still arrive.
  virtual void remove_leaving_member(const NodeId& node) { remove_member(node); }
  // Membership has forgotten a former member.
  virtual void forget_member(const NodeId& /*node*/) {}
  // One message of the event kinds or several back to back, as they stand in a frame: a frame of events comes whole,
  // so that its cost is paid once. `frame` keeps the bytes that `messages` looks into. With a frame of events,
  // `now.wall` is the earliest time that the sender's clock can show, or zero if that clock is unknown.
  virtual void receive(const Now& now, const NodeId& from, Incarnation life, BytesView messages,
                       const std::shared_ptr<const void>& frame) = 0;
  // A durable event is on disk: for plain registrations, as delivered at `depth`. Without one it was retained in an
  // earlier life, and is only to be kept.
  virtual void on_stored(const EventRow&, std::optional<unsigned> /*depth*/) {}
  // Whether on_stored() would now offer the event to a registration, whose filter may reject it.
  virtual bool has_listener(const EventRow&) { return false; }
  // This node's own, by id, for whoever asks.
  virtual std::vector<RegistrationInfo> registrations() const { return {}; }
  // Whether one of them may hear of `$sys.job`. Asked often.
  virtual bool hears_jobs() const { return false; }

  // These four serve the ActivityLog and the calls of core/call/activity_calls.h.
  virtual EventCounts event_totals() const { return {}; }
  virtual void count_links(call::LinkTotals& /*links*/) const {}
  virtual void begin_activity_period() {}
  virtual void list_topics(call::NodeActivity& /*activity*/) const {}  // With the registrations.
};

}  // namespace headrace
