// The messages of events between a publisher and a destination. Structs of views: they live as long
// as the frame. Each encode() appends one whole message; each decode() reads what follows the kind,
// and a failure latches in the Reader. Events travel in frames of events (event_frame.h).
//
// Topics come out unchecked: LocalRegistrations does that once for each that is new.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/wire/codec.h"
#include "headrace/bytes.h"

namespace headrace::wire {

// Data lane. A payload of up to limits::kChunkBytes travels inside; a larger one in blobs before
// it.
struct EventMessage {
  std::uint64_t seq = 0;  // counts the publisher's events
  WallTime time;
  BytesView topic;
  unsigned depth = 0;  // delivered depth, see EventRouter
  BytesView params;    // encoded; empty for none
  BytesView payload;
  std::uint64_t blob = 0;  // 0: the payload is here
  BytesView extras;        // encoded EventExtras; empty for most

  bool operator==(const EventMessage&) const = default;
};
inline constexpr std::size_t kEventFields = 8;  // with the kind; extras are a ninth
// The most that an encoded event takes.
inline std::size_t encoded_bound(const EventMessage& event) {
  constexpr std::size_t kFieldBytes = 64;  // all but the byte strings, and any padding
  return kFieldBytes + event.topic.size() + event.params.size() + event.payload.size() +
         event.extras.size();
}
struct EncodedEvent {
  BytesView message;
  std::size_t topic_offset = 0;  // Where the topic's text begins in `message`.
};
// Writes it where so much room is.
EncodedEvent encode_at(char* at, const EventMessage& event);
void encode(Bytes& out, const EventMessage& event);
// `fields` of the message's array, the kind included. Passes over all of them.
bool decode(Reader& in, std::size_t fields, EventMessage& event);

// The last event of a frame so far. A kNextEvent message is a short form of an event, which takes
// the topic and the depth from this event, and states only the steps of the number and the time.
struct PreviousEvent {
  std::uint64_t seq = 0;
  WallTime time;
  BytesView topic;  // Empty if there is no previous event.
  unsigned depth = 0;
  BytesView extras{};  // The short form can repeat these.

  static PreviousEvent of(const EventMessage& event) {
    return {event.seq, event.time, event.topic, event.depth, event.extras};
  }
};
// Whether `event` has a short form after `previous`. That form is never longer than encoded_bound().
inline bool can_follow(const PreviousEvent& previous, const EventMessage& event) {
  return !previous.topic.empty() && event.topic == previous.topic && event.depth == previous.depth &&
         event.seq > previous.seq && event.time >= previous.time && event.blob == 0 &&
         (event.extras.empty() || event.extras == previous.extras);
}
// Returns the size of the message.
std::size_t encode_next_at(char* at, const PreviousEvent& previous, const EventMessage& event);
bool decode_next(Reader& in, std::size_t fields, const PreviousEvent& previous, EventMessage& event);

// Writes the kPadding message, if any, that aligns the payload of `event` within its frame. Returns
// the size of that message. `at` is `offset` bytes into the frame, and has room for the event.
// `previous` is null unless the event will have its short form.
std::size_t encode_padding_at(char* at, std::size_t offset, const PreviousEvent* previous,
                              const EventMessage& event);

// Control lane: the receiver offered an event of that topic and depth to nobody. `version` is that
// of its advert of registrations, so that a publisher with a newer one takes no harm.
struct EventGone {
  BytesView topic;
  unsigned depth = 0;
  std::uint64_t version = 0;

  bool operator==(const EventGone&) const = default;
};
void encode(Bytes& out, const EventGone& gone);
bool decode(Reader& in, EventGone& gone);

}  // namespace headrace::wire
