// RedialWatch: dials a DEALER, and notices when libzmq has stopped redialling it.
//
// After a protocol error, such as a greeting with another security mechanism, libzmq discards the
// DEALER's queue and never dials again. Every send then fails as if the queue were full. The two
// cases differ in one way: a queue that is really full still holds its newest frames. So the watch
// lends each large frame, and one frame in every quarter of a queue, to libzmq, and sees when libzmq
// frees that frame. A socket monitor would report the same, at the cost of two further descriptors
// for each DEALER.
//
// zmq_connect() starts a connection before it records that the DEALER owns the connection. If the
// error comes in between, libzmq 4.3.4 ignores the request to discard the queue, and the DEALER
// accepts frames that never leave. So a monitor is attached for the duration of that call.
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

// A DEALER is also replaced if its first frame stays queued for this long, in three cases:
// - libzmq does not redial the DEALER, which then gives no other sign of a refused connection.
// - The DEALER belongs to the control lane, whose messages are repeated by their senders.
// - No descriptors were left for the monitor.
// Any other DEALER keeps its frames until the peer listens.
inline constexpr std::chrono::seconds kFirstFrameWithin{5};

class RedialWatch final {
 public:
  explicit RedialWatch(wire::Lane lane) : lane_(lane) {}

  // Like dial() in sockets.h, for a new DEALER that has no monitor. `extra_time` is added to
  // kFirstFrameWithin.
  static Result<RedialWatch> dial(zmq::context_t& context, zmq::socket_t& dealer, wire::Lane lane,
                                  const Endpoint& to, Nanos extra_time = {});

  // Like put_frame(). Every frame of the DEALER must be sent through this call.
  Put put(zmq::socket_t& dealer, Bytes& frame, const std::shared_ptr<SpareFrames>& spare = nullptr);

  bool has_put() const { return used_; }
  bool holds_first() const { return !first_.expired(); }  // The first frame has not left libzmq.
  bool is_connecting(Nanos age) const { return age < first_within_ && !first_.expired(); }
  bool is_sending() const { return first_.expired() && !newest_.expired(); }

  // Each is true if the DEALER, which was dialled `age` ago, is to be replaced. The first is cheap
  // enough for every send. The second includes the first, and is for a DEALER that seems full. It
  // discards the frames that the DEALER has received, unless the caller reads those.
  bool never_connected(Nanos age) const { return age >= first_within_ && !first_.expired(); }
  bool has_given_up(zmq::socket_t& dealer, Nanos age, bool caller_reads = false) const;

 private:
  wire::Lane lane_;
  int until_next_ = 0;
  Nanos first_within_ = Nanos::max();
  bool used_ = false;
  // These expire when libzmq frees the first frame, and the newest watched frame.
  std::weak_ptr<const void> first_, newest_;
};

}  // namespace headrace::transport
