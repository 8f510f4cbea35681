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
  constexpr std::size_t kFieldBytes = 64;  // all but the byte strings
  return kFieldBytes + event.topic.size() + event.params.size() + event.payload.size() +
         event.extras.size();
}
// Writes it where so much room is. Returns its end.
char* encode_at(char* at, const EventMessage& event);
void encode(Bytes& out, const EventMessage& event);
// `fields` of the message's array, the kind included. Passes over all of them.
bool decode(Reader& in, std::size_t fields, EventMessage& event);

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
