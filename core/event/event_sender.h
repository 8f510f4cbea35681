// EventSender: the publisher's end of best-effort events: where each goes (EventRouter), and a lane
// to each of those nodes.
//
// Owned by a node's event plane, which locks around it, or by the simulator's. No clock: only what
// finds no room needs the time, so offer() goes without. Each event is
// encoded once, but for those that groups share, and for the short form (wire::PreviousEvent).
//
// publish = offer(); then, for the nodes without room, place(). What waits gets in when the lane
// moves, in the order of the publisher, or is dropped when the lane stalls, or by cancel(). After
// each call: has_frames(), take(), take_control().
//
// A payload in the node's pool of shared memory goes as a reference to each node that has mapped the pool.
//
// A payload that goes in pieces never finds room in offer(). place() takes it over from its
// publisher, who need not wait then; it is dropped only if the node is silent for long, or stalls
// while others need the memory. All its destinations share one copy.
//
// Limits: the window of each lane; limits::kEventQueueBytes in all frames: beyond that each lane
// has an equal share, so that the largest pays first; limits::kLaneBacklogBytes taken over for a
// node, limits::kEventBacklogBytes for all: for what is beyond that its publisher waits.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/call/activity_calls.h"
#include "core/event/event_choice.h"
#include "core/event/event_lane.h"
#include "core/event/event_router.h"
#include "core/event/retained_events.h"
#include "core/event/slow_watch.h"
#include "core/topic/topic_cache.h"
#include "core/wire/window.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/limits/events.h"
#include "headrace/time.h"

namespace headrace {

class EventSender final {
 public:
  struct Self {
    NodeId node;
    Incarnation life = 0;
    std::uint64_t cluster = 0;  // wire::cluster_hash of its name
  };
  struct NoRoom {
    NodeId node;
    Bytes extras;  // of the event, for that node
  };
  struct Offered {
    bool local = false;              // this node is a destination too: the caller's to deliver
    std::uint32_t destinations = 0;  // this one included
    std::vector<NoRoom> without_room;
    BytesView local_extras;  // of the event, for this node
  };
  // Bytes that wait for this node's own registrations: what a group compares it by.
  using LocalLoad = std::function<std::size_t()>;

  EventSender(const Self& self, LocalLoad local_load);
  // Under another incarnation, knowing no member; numbers go on.
  void restart(Incarnation life);

  EventRouter& router() { return router_; }
  const EventRouter& router() const { return router_; }

  // Numbers the event, whose topic, time, parameters, payload and extras are given, and sends it to
  // all that have room. kInvalid: the topic, or something is too large; then nothing was done. The
  // answer stands until the next offer, of any kind. `timeout`: for how long its publisher waits for room.
  // `payload`: a copy of the event's, if there is one.
  Result<const Offered*> offer(wire::EventMessage& event, Millis timeout = kPublishTimeout, Scope scope = {},
                               const PayloadCopy* payload = nullptr);
  // `memory` must outlive its use. Null: none, and the lanes let go of the pool.
  void use_shared_memory(SharedMemory* memory);
  // Whether a copy in the pool is worth making, for an event at that topic or for that node.
  bool shares_topic(std::string_view topic);
  bool shares_with(const NodeId& node);
  // With the conditions that an event there would meet; null if there are none, or it is no topic.
  std::shared_ptr<const Route> selective_route(std::string_view topic, Scope scope);
  // Keeps one of an earlier life.
  void restore(wire::EventMessage event, std::string_view holder) {
    event.seq = ++seq_;
    retained_.put(event, {}, holder);
  }
  // Keeps an event that was offered, as the last one of its topic.
  void retain(const wire::EventMessage& event, PayloadCopy payload, std::string_view holder = {}) {
    retained_.put(event, std::move(payload), holder);
  }
  // See LatestFeed::Find. The router must know the interest.
  LatestFeed::Find latest_finder() const;
  // The next event of the feed, addressed to its registration. Null if there is none.
  std::shared_ptr<EventParcel> next_latest(LatestFeed& feed) const;
  // Sends other nodes the retained events that they are owed, as far as their windows have room.
  void send_latest(MonoTime now);
  void on_loss_report(const NodeId& node, const wire::Session& session, const wire::LossReport& report);
  const RetainedEvents& retained() const { return retained_; }

  // The nodes that the last event offered was for, this one included.
  std::vector<NodeId> last_destinations() const;
  // Answers go to one node, whatever it registers. meet() opens its lane, as early as can be;
  // offer_to() gives null if there is none, because the node is gone or in another life.
  void meet(const NodeId& node, Incarnation life);
  const Offered* offer_to(const NodeId& node, Incarnation life, wire::EventMessage& event,
                          const PayloadCopy* payload = nullptr);
  // What is not taken over waits for room at nodes that move, or with kForever at all, if its publisher
  // waits; the others are counted in `parcel.dropped`.
  void place(const std::vector<NoRoom>& without_room, const std::shared_ptr<EventParcel>& parcel,
             MonoTime now);
  // It waits no longer: destinations without room by now are dropped.
  void cancel(EventParcel& parcel, MonoTime now);

  // A member and what it registers. kProtocol if the advert is none: the old one stands.
  Result<void> set_member(const NodeId& node, Incarnation life, BytesView advert);
  // With `may_return`, the events that the node misses are still counted.
  void remove_member(const NodeId& node, MonoTime now, bool may_return = true);
  void forget_member(const NodeId& node) { lanes_.erase(node); }  // After remove_member().
  void on_state(const NodeId& node, const wire::LaneState& state, MonoTime now,
                bool pool_mapped = false);

  bool has_frames() const { return !ready_.empty(); }
  bool has_control() const { return !due_.empty(); }
  // The nodes take turns.
  std::optional<EventFrameOut> take(MonoTime now);
  // The socket did not take it, nor will it take another before on_room().
  void put_back(EventFrameOut frame, MonoTime now);
  // Memory for frames to come.
  void add_spare(std::vector<Bytes> buffers);
  void on_room(const NodeId& node);
  // What all lanes are done with: large, so that its memory should go back without a lock.
  std::vector<std::shared_ptr<EventParcel>> take_over() { return std::exchange(over_, {}); }
  // Messages for the control lane. Marks join the frames.
  std::vector<std::pair<NodeId, Bytes>> take_control();

  void tick(MonoTime now);
  MonoTime next_timer() const;
  // For the end: whether all that was published has arrived at the nodes that move. Has them asked.
  bool all_arrived(MonoTime now);
  // The nodes with listeners at a topic, by whether they have opened their windows yet.
  struct Listeners {
    std::size_t open = 0, opening = 0;
  };
  Listeners listeners(std::string_view topic) const;
  std::size_t unconfirmed_nodes() const;  // Includes the nodes that do not move.
  // A window also stalls while its link is slow, or carries jobs. If this function returns true, report
  // the nodes whose connections advance. The events for those nodes are kept.
  bool wants_link_news(MonoTime now) const;
  void on_sending(const std::vector<NodeId>& nodes, MonoTime now);

  std::uint64_t offered() const { return seq_; }      // events
  std::uint64_t dropped() const { return dropped_; }  // copies
  std::uint64_t settled() const { return settled_; }  // copies that waited, and do no more
  std::uint64_t opened() const { return opened_; }    // windows
  std::size_t queued_bytes() const { return queued_; }
  std::size_t held_bytes() const { return held_; }  // taken over, where payloads go in pieces
  // Whether a fast lane has taken over more than so many bytes that it has not yet sent.
  bool is_ahead_of_fast_lane(std::size_t bytes, MonoTime now) const;
  TopicCounters& topics() { return topics_; }
  const TopicCounters& topics() const { return topics_; }
  void count_links(call::LinkTotals& links) const;
  // Nodes for which events are dropped.
  SlowWatch<NodeId>& slow() { return slow_; }
  const SlowWatch<NodeId>& slow() const { return slow_; }
  std::vector<SlowWatch<NodeId>::News> take_slow(MonoTime now);

  void invariants() const;  // see core/base/invariant.h

 private:
  // Where events of a topic go.
  struct Aim {
    unsigned depth = 0;
    bool local = false;
    std::vector<EventLane*> lanes;
    std::shared_ptr<const Route> selective;  // if it is decided for each event
    std::vector<RouteCounter> tallied{};
    mutable TopicCounters::Slot counters{};
  };
  struct Absent {
    NodeId node;
    Incarnation life = 0;
    MonoTime until{};
  };

  const Aim* known_aim(std::string_view topic);
  Result<const Aim*> new_aim(std::string_view topic, Scope scope);
  void send(const wire::EventMessage& event, const std::vector<EventLane*>& lanes);
  void send_selected(wire::EventMessage& event, const Aim& aim);
  bool sends_reference(EventLane& lane);
  void on_pool_answer(EventLane& lane, bool mapped);
  std::size_t load(const NodeId& node);
  EventLane* find(const NodeId& node);
  EventLane& open_lane(const NodeId& node, Incarnation life);
  void close_lane(EventLane& lane);
  bool has_place(const EventLane& lane, std::size_t cost) const;
  template <typename Add>
  void fill(EventLane& lane, Add&& add);
  void on_filled(EventLane& lane, std::size_t bytes_before);
  void set_ready(EventLane& lane);
  void set_due(EventLane& lane);
  void line_up(EventLane& lane, EventWaiting event, MonoTime now);
  bool hold(EventLane& lane, EventParcel& parcel);
  void settle(EventLane& lane, const EventWaiting& event);
  void advance(EventLane& lane, MonoTime now);
  void promote(EventLane& lane, MonoTime now);
  void promote_all(MonoTime now);
  enum class Dropped : std::uint8_t { kImpatient, kHeld, kAll };
  void drop_waiting(EventLane& lane, Dropped which);
  bool drop_stalled(const EventLane& wanting);
  void count_dropped(EventLane& lane, std::string_view topic, std::uint64_t events);
  void drop(EventLane& lane, EventParcel& parcel);
  // Blames no node for being slow. The topic is empty if it is not known.
  void count_lost(std::string_view topic, std::uint64_t events) {
    topics_.of(topic).dropped += events;
    dropped_ += events;
  }
  void collect(EventLane& lane, std::vector<std::pair<NodeId, Bytes>>& out);
  void on_period(MonoTime now);
  void send_latest(EventLane& lane, MonoTime now);
  void repeat_latest(EventLane& lane, std::uint64_t from);
  MonoTime next_latest_timer() const;
  void send_tally(EventLane& lane, MonoTime now);
  void repeat_tally(EventLane& lane);
  void begin_absence(const EventLane& lane, MonoTime now);
  bool end_absence(const NodeId& node, Incarnation life);
  void end_absences(MonoTime now);

  Self self_;
  EventRouter router_;
  std::vector<Bytes> spare_;
  const LocalLoad local_load_;
  std::string self_hex_;
  std::uint64_t id_high_;  // of the ids of this node's events
  std::uint64_t patience_ = 0;  // of the event at hand, as wire::LaneHead has it
  const PayloadCopy* payload_ = nullptr;  // of the event at hand
  SharedMemory* shared_memory_ = nullptr;
  std::optional<wire::PoolOffer> pool_offer_;
  Offered offered_;  // the last; kept for its memory
  Bytes own_extras_;
  EventChoice choice_;
  std::vector<EventLane*> same_;  // lanes that take an event as it stands; kept for its memory
  TopicCache<Aim> aims_{limits::kRouteCacheBytes};
  std::uint64_t aims_changes_ = 0;  // the router's, when they were taken
  const Aim* last_aim_ = nullptr;   // of the last event
  std::unordered_map<NodeId, std::unique_ptr<EventLane>> lanes_;
  std::deque<EventLane*> ready_;     // with frames, and not refused
  std::vector<EventLane*> due_;      // with mail, perhaps
  std::vector<EventLane*> waiting_;  // with events that wait
  MonoTime asked_at_{};              // whether all has arrived
  MonoTime link_news_at_{};
  std::vector<std::shared_ptr<EventParcel>> over_;
  RetainedEvents retained_;
  std::set<NodeId> owed_latest_;  // Includes each open lane whose LatestFeed is not idle.
  std::deque<Absent> absent_;     // The oldest first.
  std::uint64_t seq_ = 0;
  std::uint64_t answers_ = 0;  // sent
  std::uint64_t dropped_ = 0;
  TopicCounters topics_;
  SlowWatch<NodeId> slow_;
  std::uint64_t settled_ = 0;
  std::uint64_t opened_ = 0;
  std::size_t queued_ = 0;
  std::size_t held_ = 0;
  bool beat_ = false;  // a lane needs its periods
  MonoTime period_at_ = kNever;
  MonoTime look_at_{};  // at the lanes that are waited for
};

}  // namespace headrace
