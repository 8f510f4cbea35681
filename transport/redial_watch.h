// RedialWatch: notices that libzmq has stopped redialling a DEALER.
//
// After a protocol error, such as a greeting with another security mechanism, libzmq discards the
// DEALER's queue and never dials again. Every send then fails as if the queue were full. The two
// cases differ in one way: a queue that is really full still holds its newest frames. So the watch
// lends one frame in every quarter of a queue to libzmq, and sees when libzmq frees that frame. A
// socket monitor would report the same, at the cost of a further descriptor for each DEALER.
//
// If the error comes before zmq_connect() has returned, libzmq 4.3.4 stops dialling but keeps the
// queue. That looks like a peer that is not there. So a DEALER whose first frame stays queued for
// too long counts as given up, too.
//
// One watch belongs to one DEALER, and is used by the thread that uses the DEALER. Nothing blocks.
#pragma once

#include <memory>
#include <zmq.hpp>

#include "transport/sockets.h"

namespace headrace::transport {

// A DEALER is replaced at most once in this time, so that a foreign server is not flooded. No
// descriptor announces that libzmq has given up, so a wait for such a DEALER lasts no longer.
inline constexpr Millis kRedialAfterError{500};

// Control messages are repeated by their senders. Events are not, so they wait until membership has
// had its time to find the peer dead.
inline constexpr std::chrono::seconds kFirstControlFrameWithin{5};
inline constexpr std::chrono::seconds kFirstDataFrameWithin{60};

class RedialWatch final {
 public:
  // `secure`: the peer's door has just answered, so the first frame should leave soon on either lane.
  explicit RedialWatch(wire::Lane lane, bool secure = false);

  // As put_frame(). Every frame of the DEALER must be sent through this call.
  Put put(zmq::socket_t& dealer, Bytes& frame, const std::shared_ptr<SpareFrames>& spare = nullptr);

  bool has_put() const { return used_; }

  // Each is true if the DEALER, which was dialled `age` ago, is to be replaced. The first is cheap
  // enough for every send. The second includes the first, and is for a DEALER that seems full.
  bool never_connected(Nanos age) const { return age >= patience_ && !first_.expired(); }
  bool has_given_up(zmq::socket_t& dealer, Nanos age) const;

 private:
  int every_;
  int until_next_ = 0;
  Nanos patience_;  // with the first frame
  bool used_ = false;
  // These expire when libzmq frees the first frame, and the newest watched frame.
  std::weak_ptr<const void> first_, newest_;
};

}  // namespace headrace::transport
