// EventLane: what one node's publishers have under way to another node: the byte window, the frames
// that are filled and wait for the socket, and the events that wait for room in the window.
//
// Owned by EventSender, which bounds all lanes together. Plain state.
//
// A payload above limits::kChunkBytes goes in pieces, of which limits::kPiecesUnderWay are under
// way at a time; events of other topics pass between them, those of its own line up behind it
// (EventBacklog). For the rest, what waits keeps the order of the publisher: while something does,
// nothing newer gets in.
//
// If the node has mapped this node's pool, a payload in the pool goes as a reference instead, whatever
// its size. The window is charged for the payload, and the lane holds it until the window releases it.
// References that replace pieces pass through the backlog too, and leave room for other events.
//
// On a fast link (LinkSpeed), two pieces share a frame. Large events of one topic also gather in one
// frame, if half a window of unreleased bytes is ahead of them. That frame waits until it is full,
// another kind of event follows, or EventSender calls stop_gathering().
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/event/event_backlog.h"
#include "core/event/latest_feed.h"
#include "core/event/link_speed.h"
#include "core/flow/byte_window.h"
#include "core/wire/event.h"
#include "core/wire/frame.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/limits/messages.h"
#include "headrace/time.h"

namespace headrace {

// A frame for the data lane, head included.
struct EventFrameOut {
  NodeId to;
  Bytes bytes;
  std::uint32_t events = 0;
  std::size_t references = 0;  // To payloads in shared memory, of up to limits::kChunkBytes.
};

class EventLane final {
 public:
  static bool in_pieces(const wire::EventMessage& event) {
    return event.payload.size() > limits::kChunkBytes;
  }
  // The most that an event takes from a window, but for those in pieces.
  static std::size_t cost(const wire::EventMessage& event) { return wire::encoded_bound(event); }

  // `spare`: memory for frames, of all lanes.
  EventLane(const wire::FrameHead& head, std::vector<Bytes>& spare);

  const NodeId& node() const { return node_; }
  Incarnation life() const { return life_; }

  // Room for something new of that topic and cost, which does not go in pieces.
  bool fits(std::string_view topic, std::size_t cost) const {
    if (!waiting.empty()) return false;
    return backlog_.empty() ? window.fits(cost) : passes(topic, cost);
  }
  // Nobody shall wait for it: neither window nor socket has moved for kLaneStall. Found by look(),
  // which must have seen no movement several times: a node that was itself held up does not blame
  // others.
  bool stalled() const { return stalled_; }
  // ... nor for so long that nothing is kept for it. A slow link takes a while for a piece.
  bool silent() const { return silent_; }
  void look(MonoTime now);
  void moved() {
    stalled_ = silent_ = false;
    looks_ = 0;
  }
  // `event` must fit. `encoded` starts empty, and lets several lanes share one encoding of the event.
  // It is valid until the next call on any of those lanes.
  void add(const wire::EventMessage& event, wire::EncodedEvent& encoded);
  void add(const wire::EventMessage& event) {
    wire::EncodedEvent encoded;
    add(event, encoded);
  }
  // Like add(), but sends a reference if it can. `payload` is a copy of the event's, or null.
  void add(const wire::EventMessage& event, const PayloadCopy& payload);
  bool sends_reference(const PayloadCopy& payload) const {
    return shares && payload && payload->in_pool();
  }
  // After each state. Drops the payloads whose references have left the window.
  void on_released(MonoTime now);
  bool is_fast(MonoTime now) const { return speed_.is_fast(now); }
  void stop_sharing();

  // Puts an event behind those of its topic that wait. It must be one in pieces, or lines_up() say
  // so.
  void line_up(EventWaiting event);
  bool lines_up(std::string_view topic) const { return backlog_.holds(topic); }
  EventBacklog& backlog() { return backlog_; }
  // What the backlog sends next, a piece or the event behind its last: what it takes, and whether
  // the window admits it. Not if the backlog is empty.
  std::size_t next_cost();
  bool admits_next(MonoTime now);
  // Adds it. The event, if all of it is on its way now.
  std::optional<EventWaiting> add_next();
  // Room that those in `waiting` leave to the next piece, as it would never find so much otherwise.
  std::size_t reserved() const { return backlog_.empty() ? 0 : reserved_; }
  // Something waits for room.
  bool waits() const { return !waiting.empty() || !backlog_.empty(); }
  bool is_unconfirmed() const { return open && (waits() || !window.arrived()); }

  // For a message that is no event. It must fit the window.
  void add_message(BytesView message);
  // Behind all frames.
  void add_mark(const wire::LaneMark& mark);

  bool empty() const { return frames_.empty(); }
  bool gathers() const { return !empty() && frames_.back().takes == Takes::kLargeEvents; }
  void stop_gathering();
  bool has_frame_to_send() const {
    return !empty() && frames_.front().takes != Takes::kLargeEvents;
  }
  std::size_t bytes() const { return bytes_; }  // that wait for the socket
  EventFrameOut take();                         // not when empty()
  void put_back(EventFrameOut frame, MonoTime now);
  void on_room() {
    refused_since_.reset();
    moved();
  }
  bool refused() const { return refused_since_.has_value(); }
  // Drops all frames; returns the number of events in them. What went in pieces starts anew.
  std::uint64_t clear();

  // Kept by EventSender.
  std::uint64_t patience = 0;  // of the publisher of what is added next, as wire::LaneHead has it
  ByteWindowSender window;
  std::deque<EventWaiting> waiting;  // of no topic that the backlog holds
  std::size_t held = 0;              // bytes of the events that wait without their publisher
  bool open = true;    // its node is a member
  LatestFeed latest;
  std::vector<std::weak_ptr<EventParcel>> latest_page;  // The last events that `latest` gave.
  std::uint64_t latest_end = 0;    // Where the last page that has left ends in the window.
  std::uint64_t loss_reports = 0;  // The last wire::LossReport::number of this session.
  bool is_tally_due = false;
  MonoTime tally_at{};  // The earliest time of the next tally.
  bool ready = false;  // in the list of those that have frames
  bool due = false;    // in the list of those that may have mail
  // Events for that node that were dropped, and how many of them it was told of.
  std::uint64_t dropped = 0, told = 0;
  bool tell = false;
  MonoTime sending_at{};  // When the connection was last seen to advance.
  bool offers_pool = false;  // The lane's queries carry the offer, until the node accepts it.
  bool shares = false;       // The node has mapped the pool.
  std::uint64_t events_sent = 0;  // The events that the socket has taken, in all lives of that node.

  void invariants() const;  // see core/base/invariant.h

 private:
  // What may still be added to a frame.
  enum class Takes : std::uint8_t { kNothing, kEvents, kLargeEvents, kPieces };
  struct Frame {
    bool is_open() const { return takes != Takes::kNothing; }

    // While it is open, longer than what is in it: to make it longer for each event would clear the
    // memory first.
    Bytes bytes;
    std::size_t end = 0;  // of what is in it
    wire::LaneHead lane;
    std::uint32_t events = 0;
    Takes takes = Takes::kNothing;
    std::vector<wire::PoolReference> references{};
  };

  bool passes(std::string_view topic, std::size_t cost) const;
  bool needs_pieces(const EventWaiting& event) const;
  bool leaves_room(std::size_t payload_bytes) const;
  Frame& frame(std::string_view topic, std::size_t room);
  void choose_frame(std::string_view topic, std::size_t room);
  void open_frame(Takes takes, Bytes memory, std::size_t room);
  void add_piece(EventWaiting& next);
  void count(Frame& frame, std::size_t size);
  void added(Frame& frame, std::size_t size);
  void close(Frame& frame);

  NodeId node_;
  Incarnation life_;
  std::size_t head_bytes_ = 0;  // of each frame's head
  Bytes opening_;               // of a frame of events: the head, and what comes before them
  std::vector<Bytes>& spare_;
  std::deque<Frame> frames_;  // all but the last are closed
  std::size_t bytes_ = 0;
  std::size_t expect_ = 0;  // the last frame's size: a busy lane allocates once a frame
  std::optional<MonoTime> refused_since_;
  EventBacklog backlog_;
  std::deque<std::uint64_t> pieces_;  // under way: where each ends in the window
  std::size_t reserved_ = 0;
  std::deque<std::pair<std::uint64_t, PayloadCopy>> referenced_;  // with their ends in the window
  bool stalled_ = false;
  bool silent_ = false;
  unsigned looks_ = 0;          // without movement
  MonoTime stall_at_ = kNever;  // at the last of them
  // The last event of the last frame. The frame's memory can move, so add() renews the topic's view.
  wire::PreviousEvent previous_;
  std::size_t previous_topic_offset_ = 0;
  Bytes previous_extras_;  // What `previous_.extras` refers to.
  LinkSpeed speed_;
  std::size_t gathered_topic_ = 0;  // The hash of the topic of the last large event.
};

}  // namespace headrace
