#include "core/event/event_lane.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/base/check.h"
#include "core/base/timers/events.h"
#include "core/wire/blob.h"
#include "core/wire/event_frame.h"
#include "core/wire/kinds.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"
#include "headrace/limits/windows.h"

namespace headrace {
namespace {

// Behind the events of a frame, at most.
constexpr std::size_t kLaneHeadBytes = 48;
constexpr std::size_t kOvershoot = 4096;

constexpr unsigned kLooks = 2;
constexpr std::size_t kPieceFieldBytes = 40;

constexpr std::size_t kLargeEventBytes = limits::kBatchBytes / 2;
// One frame is on its way while the receiver answers the other.
constexpr std::size_t kPiecesPerFastFrame = limits::kPiecesUnderWay / 2;
constexpr std::size_t kGatheredBytes = kPiecesPerFastFrame * limits::kChunkBytes;

// Memory for a frame with so many bytes of payloads. Growing the frame later would copy them.
Bytes memory_for(std::size_t payload_bytes) {
  Bytes memory;
  memory.reserve(payload_bytes + kOvershoot);
  return memory;
}

bool has_capacity(const Bytes& frame, std::size_t size) {
  return size + kLaneHeadBytes <= frame.capacity();
}

}  // namespace

EventLane::EventLane(const wire::FrameHead& head, std::vector<Bytes>& spare)
    : window(head.sender_incarnation),
      node_(head.receiver),
      life_(head.receiver_incarnation),
      spare_(spare) {
  wire::Writer out(opening_);
  encode(out, head);
  head_bytes_ = opening_.size();
  wire::open_event_frame(opening_);
}

void EventLane::look(MonoTime now) {
  window.ask_again();
  auto at = window.stall_at();
  if (refused_since_) at = std::min(at, *refused_since_ + kLaneStall);
  looks_ = at == std::exchange(stall_at_, at) && at != kNever ? looks_ + 1 : 0;
  stalled_ = now >= at && looks_ >= kLooks;
  silent_ = stalled_ && now >= std::max(at, sending_at) + timers::kLaneSilence;
}

bool EventLane::passes(std::string_view topic, std::size_t cost) const {
  return window.fits(cost + reserved_) && !backlog_.holds(topic);
}

// The open frame, with so much room for what is to be added.
EventLane::Frame& EventLane::frame(std::string_view topic, std::size_t room) {
  if (frames_.empty() || frames_.back().takes != Takes::kEvents) choose_frame(topic, room);
  Frame& frame = frames_.back();
  if (frame.bytes.size() - frame.end < room) {
    frame.bytes.resize(std::max(frame.end + room, std::min(2 * frame.end, limits::kBatchBytes)));
  }
  return frame;
}

// A receiver's queue is charged for the whole frame of an event. So only the large events of one
// topic share a large frame.
[[gnu::noinline]] void EventLane::choose_frame(std::string_view topic, std::size_t room) {
  bool gather = false;
  if (room >= kLargeEventBytes && room <= kGatheredBytes / 2 && speed_.was_fast()) {
    const auto hash = std::hash<std::string_view>()(topic);
    const bool repeats = std::exchange(gathered_topic_, hash) == hash;
    if (repeats && gathers() && has_capacity(frames_.back().bytes, frames_.back().end + room)) return;
    gather = repeats && window.outstanding() > limits::kLaneWindowBytes / 2;
  } else {
    gathered_topic_ = 0;
  }
  if (gather) return open_frame(Takes::kLargeEvents, memory_for(kGatheredBytes), room);
  const auto expected = std::max(room, expect_);
  Bytes memory;
  if (expected >= limits::kBatchBytes && !spare_.empty()) {
    memory = std::move(spare_.back());
    spare_.pop_back();
  }
  open_frame(Takes::kEvents, std::move(memory), expected);
}

void EventLane::open_frame(Takes takes, Bytes memory, std::size_t room) {
  if (!frames_.empty()) close(frames_.back());
  Frame& frame = frames_.emplace_back();
  frame.bytes = std::move(memory);
  const auto size = opening_.size() + room;
  frame.bytes.reserve(size + kLaneHeadBytes);
  if (frame.bytes.size() < size) frame.bytes.resize(size);
  opening_.copy(frame.bytes.data(), opening_.size());
  frame.end = opening_.size();
  frame.takes = takes;
  previous_ = {};
  previous_topic_offset_ = 0;
  frame.lane = window.use(0);
  bytes_ += frame.end;
}

void EventLane::count(Frame& frame, std::size_t size) {
  frame.end += size;
  frame.lane.size += size;
  frame.lane.patience = std::max(frame.lane.patience, patience);
  window.use(size);
  bytes_ += size;
}

void EventLane::added(Frame& frame, std::size_t size) {
  count(frame, size);
  if (frame.takes == Takes::kLargeEvents) {
    if (!has_capacity(frame.bytes, frame.end + size)) close(frame);
    return;
  }
  expect_ = frame.end;
  if (frame.end < limits::kBatchBytes) return;
  // The next one closes with the event that reaches the size, too: most are small, and need no
  // other memory.
  expect_ = limits::kBatchBytes + kOvershoot;
  close(frame);
}

[[gnu::noinline]] void EventLane::close(Frame& frame) {
  if (!frame.is_open()) return;
  frame.bytes.resize(frame.end);
  wire::close_event_frame(frame.bytes, opening_.size(), frame.lane, frame.references);
  bytes_ += frame.bytes.size() - frame.end;
  frame.takes = Takes::kNothing;
}

void EventLane::stop_gathering() {
  if (gathers()) close(frames_.back());
}

[[gnu::flatten]] void EventLane::add(const wire::EventMessage& event, wire::EncodedEvent& encoded) {
  Frame& frame = this->frame(event.topic, cost(event));
  ++frame.events;
  previous_.topic = {frame.bytes.data() + previous_topic_offset_, previous_.topic.size()};
  const bool follows = can_follow(previous_, event);
  if (event.payload.size() >= limits::kAlignedPayloadBytes) {
    count(frame, encode_padding_at(frame.bytes.data() + frame.end, frame.end,
                                   follows ? &previous_ : nullptr, event));
  }
  const auto begin = frame.end;
  char* const at = frame.bytes.data() + begin;
  if (follows) {
    added(frame, encode_next_at(at, previous_, event));
  } else {
    if (encoded.message.empty()) {
      encoded = encode_at(at, event);
    } else {
      encoded.message.copy(at, encoded.message.size());
    }
    if (!event.extras.empty()) previous_extras_ = event.extras;
    previous_topic_offset_ = begin + encoded.topic_offset;
    added(frame, encoded.message.size());
    encoded.message = {frame.bytes.data() + begin, encoded.message.size()};
  }
  previous_ = wire::PreviousEvent::of(event);
  if (!event.extras.empty()) previous_.extras = previous_extras_;
}

void EventLane::add(const wire::EventMessage& event, const PayloadCopy& payload) {
  if (!sends_reference(payload)) {
    add(event);
    return;
  }
  wire::EventMessage named = event;
  named.blob = event.seq;
  named.payload = {};
  frame(named.topic, cost(named)).references.push_back({named.blob, payload->block});
  add(named);
  window.use(std::min<std::uint64_t>(payload->block.size, limits::kSharedWindowBytes));
  referenced_.emplace_back(window.used(), payload);
}

void EventLane::on_released(MonoTime now) {
  speed_.on_released(window.released(), now);
  while (!referenced_.empty() && referenced_.front().first <= window.released()) {
    referenced_.pop_front();
  }
}

void EventLane::stop_sharing() {
  offers_pool = shares = false;
  referenced_.clear();
}

// A payload whose first piece has left goes on in pieces.
bool EventLane::needs_pieces(const EventWaiting& event) const {
  return in_pieces(event.parcel->event) &&
         (event.sent > 0 || !sends_reference(event.parcel->payload));
}

// The references that replace pieces take three quarters of the window at most, or go one at a time.
bool EventLane::leaves_room(std::size_t payload_bytes) const {
  std::size_t under_way = 0;
  for (const auto& [end, payload] : referenced_) {
    if (payload->bytes.size() > limits::kChunkBytes) under_way += payload->bytes.size();
  }
  return under_way == 0 || under_way + payload_bytes <= (window.outstanding() + window.room()) / 4 * 3;
}

void EventLane::line_up(EventWaiting event) {
  const auto topic = event.parcel->event.topic;
  if (!backlog_.holds(topic)) {
    std::erase_if(waiting, [&](const EventWaiting& earlier) {
      if (earlier.parcel->event.topic != topic) return false;
      backlog_.push(earlier);
      return true;
    });
  }
  backlog_.push(std::move(event));
}

std::size_t EventLane::next_cost() {
  const auto& [parcel, extras, awaited, sent] = backlog_.next();
  const auto& event = parcel->event;
  if (!needs_pieces(backlog_.next())) {
    const auto size = event.payload.size();
    return cost(event) + extras.size() - size + std::min(size, limits::kSharedWindowBytes);
  }
  const auto left = event.payload.size() - sent;
  if (left > 0) return kPieceFieldBytes + std::min(left, limits::kChunkBytes);
  return cost(event) + extras.size() - event.payload.size();
}

bool EventLane::admits_next(MonoTime now) {
  while (!pieces_.empty() && pieces_.front() <= window.released()) pieces_.pop_front();
  const auto& next = backlog_.next();
  const bool piece = in_pieces(next.parcel->event) && next.sent < next.parcel->event.payload.size();
  if (piece && pieces_.size() >= limits::kPiecesUnderWay) {
    reserved_ = 0;
    window.wait(now);
    return false;
  }
  if (piece && !needs_pieces(next) && !leaves_room(next.parcel->event.payload.size())) {
    reserved_ = 0;
    window.wait(now);
    return false;
  }
  const auto cost = next_cost();
  const bool admitted = window.admit(cost, now) == ByteWindowSender::Admission::kSend;
  reserved_ = admitted ? 0 : cost;
  return admitted;
}

// The frame can leave at any time, so a piece never waits for the next one.
void EventLane::add_piece(EventWaiting& next) {
  const auto& event = next.parcel->event;
  const auto rest = event.payload.substr(next.sent);
  const auto piece = rest.substr(0, limits::kChunkBytes);
  const auto takes_piece = [&](const Frame& frame) {
    return frame.takes == Takes::kPieces &&
           has_capacity(frame.bytes, frame.end + kPieceFieldBytes + piece.size());
  };
  if (frames_.empty() || !takes_piece(frames_.back())) {
    const std::size_t pieces = speed_.was_fast() ? kPiecesPerFastFrame : 1;
    open_frame(Takes::kPieces, memory_for(std::min(rest.size(), pieces * limits::kChunkBytes)), 0);
  }
  Frame& frame = frames_.back();
  encode(frame.bytes, wire::BlobPiece{event.seq, next.sent, event.payload.size(), piece});
  count(frame, frame.bytes.size() - frame.end);
  expect_ = 0;  // The frame of the payload's event would clear this much memory first.
  pieces_.push_back(window.used());
  next.sent += piece.size();
  backlog_.on_sent(piece.size(), false);
}

std::optional<EventWaiting> EventLane::add_next() {
  EventWaiting& next = backlog_.next();
  wire::EventMessage event = next.parcel->event;
  event.extras = next.extras;
  if (needs_pieces(next)) {
    if (next.sent < event.payload.size()) {
      add_piece(next);
      return std::nullopt;
    }
    event.blob = event.seq;
    event.payload = {};
    add(event);
  } else {
    add(event, next.parcel->payload);
  }
  std::optional<EventWaiting> sent(std::move(next));
  backlog_.on_sent(cost(event), true);
  return sent;
}

void EventLane::add_message(BytesView message) {
  Frame& frame = this->frame({}, message.size());
  message.copy(frame.bytes.data() + frame.end, message.size());
  added(frame, message.size());
}

void EventLane::add_mark(const wire::LaneMark& mark) {
  if (!frames_.empty()) close(frames_.back());
  Frame& frame = frames_.emplace_back();
  frame.bytes = opening_.substr(0, head_bytes_);
  wire::Writer out(frame.bytes);
  out.array(2).u64(number(wire::Kind::kLaneMark));
  encode(out, mark);
  bytes_ += frame.bytes.size();
}

EventFrameOut EventLane::take() {
  HEADRACE_CHECK(!empty());
  Frame& frame = frames_.front();
  close(frame);
  bytes_ -= frame.bytes.size();
  // So few larger payloads are in flight that waiting for more of them would leave the lane idle.
  const auto references = std::ranges::count_if(frame.references, [](const auto& reference) {
    return reference.block.size <= limits::kChunkBytes;
  });
  EventFrameOut out{node(), std::move(frame.bytes), frame.events,
                    static_cast<std::size_t>(references)};
  frames_.pop_front();
  return out;
}

void EventLane::put_back(EventFrameOut frame, MonoTime now) {
  bytes_ += frame.bytes.size();
  frames_.push_front({std::move(frame.bytes), 0, {}, frame.events, Takes::kNothing});
  if (!refused_since_) refused_since_ = now;
}

std::uint64_t EventLane::clear() {
  std::uint64_t events = 0;
  for (const auto& frame : frames_) events += frame.events;
  frames_.clear();
  bytes_ = 0;
  pieces_.clear();
  speed_ = {};
  stop_sharing();
  backlog_.rewind();
  return events;
}

}  // namespace headrace
