// A received frame. Owns its bytes, which are libzmq's own buffer: nothing is copied. Moves; one
// owner at a time, any thread.
//
// A frame longer than 33 bytes keeps its bytes in place when the Frame is moved, so views into it
// stay good as long as some Frame holds it. Every frame with a whole head is longer.
#pragma once

#include <string>
#include <utility>
#include <zmq.hpp>

#include "headrace/bytes.h"
#include "transport/listening/connection_property.h"

namespace headrace::transport {

class Frame final {
 public:
  Frame() = default;
  explicit Frame(zmq::message_t message) : message_(std::move(message)) {}

  BytesView bytes() const { return {message_.data<char>(), message_.size()}; }
  std::size_t size() const { return message_.size(); }
  // The sender's numeric address. Empty unless the frame has come over TCP.
  std::string peer_address() const { return std::string(property_of(message_, "Peer-Address")); }

 private:
  mutable zmq::message_t message_;  // libzmq reads a property through a pointer that is not const.
};

}  // namespace headrace::transport
