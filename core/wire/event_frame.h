// A frame's worth of events as one message, so that a receiver passes it on, and locks for it, once
// and not for each event: [kEventFrame, events, LaneHead]. `events` is msgpack bin that holds
// kEvent and kNextEvent messages, and the kBlob pieces ahead of those whose payload is large.
//
// Written in place: open, append the messages, close. The place in the lane's window follows the
// events because their size is known only then; it counts the bytes of `events`.
//
// A fourth field lists the payloads that are in shared memory. These count in the window too.
#pragma once

#include <cstddef>
#include <vector>

#include "core/wire/codec.h"
#include "core/wire/shared_memory.h"
#include "core/wire/window.h"
#include "headrace/bytes.h"

namespace headrace::wire {

struct EventFrame {
  BytesView events;
  LaneHead lane;
  std::vector<PoolReference> references{};  // In the order of their events.
};

// Returns where the events begin, for close_event_frame().
std::size_t open_event_frame(Bytes& out);
// `lane.size` must be what was appended since.
void close_event_frame(Bytes& out, std::size_t begin, const LaneHead& lane,
                       const std::vector<PoolReference>& references = {});
// `fields` of the message's array, the kind included.
bool decode(Reader& in, EventFrame& frame, std::size_t fields = 3);

}  // namespace headrace::wire
