// FrameWriter: encodes a client's calls into the frames that wait for the two lanes.
#pragma once

#include <array>
#include <cstdint>

#include "core/call/calls.h"
#include "core/wire/call.h"
#include "core/wire/frame.h"

namespace headrace::client {

class FrameWriter final {
 public:
  // Returns the lane that carries the call. Large payloads go ahead of the call, in pieces.
  wire::Lane write(std::uint64_t number, call::Any& call, bool repeat = false,
                   bool is_large_add = false);
  // A hello names no receiver, so that whichever node is at the endpoint answers it.
  void write_hello(std::uint64_t number, call::Hello hello);
  void write_alive(const wire::ClientAlive& alive);
  // Addresses later frames to this incarnation of a node.
  void address_to(const Greeting& node);
  void clear();

  wire::FrameBuilder& lane(wire::Lane which) { return lanes_[static_cast<std::size_t>(which)]; }

 private:
  std::array<wire::FrameBuilder, 2> lanes_{wire::FrameBuilder({}), wire::FrameBuilder({})};
  Bytes message_;  // The buffer is reused, to save an allocation for each call.
  std::uint64_t last_blob_ = 0;
};

}  // namespace headrace::client
