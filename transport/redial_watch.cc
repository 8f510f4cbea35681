#include "transport/redial_watch.h"

#include <utility>

namespace headrace::transport {

RedialWatch::RedialWatch(wire::Lane lane, bool secure)
    : every_(queue_limit(lane) / 4),
      patience_(secure || lane == wire::Lane::kControl ? kFirstControlFrameWithin
                                                       : kFirstDataFrameWithin) {}

Put RedialWatch::put(zmq::socket_t& dealer, Bytes& frame,
                     const std::shared_ptr<SpareFrames>& spare) {
  const auto token = until_next_ == 0 ? std::make_shared<const char>() : nullptr;
  const auto outcome = put_frame(dealer, frame, spare, token);
  if (outcome != Put::kDone) return outcome;
  if (token) {
    newest_ = token;
    if (!std::exchange(used_, true)) first_ = token;
    until_next_ = every_;
  }
  --until_next_;
  return outcome;
}

// libzmq reports room each time that half a queue has left, and does so before it frees the frames.
// So a working DEALER has room if the watched frame was freed before the socket is asked.
bool RedialWatch::has_given_up(zmq::socket_t& dealer, Nanos age) const {
  if (age < kRedialAfterError) return false;
  if (never_connected(age)) return true;
  return newest_.expired() && (dealer.get(zmq::sockopt::events) & ZMQ_POLLOUT) == 0;
}

}  // namespace headrace::transport
