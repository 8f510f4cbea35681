#include "transport/dialling/redial_watch.h"

#include <cstdint>
#include <string>
#include <utility>

namespace headrace::transport {

Result<RedialWatch> RedialWatch::dial(zmq::context_t& context, zmq::socket_t& dealer,
                                      wire::Lane lane, const Endpoint& to, Nanos extra_time) {
  // libzmq releases the monitor's name before the DEALER's memory, so the name is unique.
  const auto name = "dial-" + std::to_string(reinterpret_cast<std::uintptr_t>(dealer.handle()));
  auto monitor = make_monitor(context, dealer, name, ZMQ_EVENT_DISCONNECTED);
  const auto dialled = transport::dial(dealer, to);
  // libzmq reports the end of a connection before it asks to discard the queue.
  const bool ended = monitor && take_event(*monitor);
  stop_monitor(dealer);
  if (!dialled) return fail(dialled.error());
  if (ended) hang_up(dealer, to);
  RedialWatch watch(lane);
  if (!monitor || lane == wire::Lane::kControl || dealer.get(zmq::sockopt::reconnect_ivl) < 0)
    watch.first_within_ = kFirstFrameWithin + extra_time;
  return watch;
}

Put RedialWatch::put(zmq::socket_t& dealer, Bytes& frame,
                     const std::shared_ptr<SpareFrames>& spare) {
  constexpr std::size_t kLargeFrame = 32 << 10;
  const bool is_watched = until_next_ == 0 || frame.size() >= kLargeFrame;
  const auto token = is_watched ? std::make_shared<const char>() : nullptr;
  const auto size = frame.size();
  const auto outcome = put_frame(dealer, frame, spare, token);
  if (outcome != Put::kDone) return outcome;
  if (token) {
    newest_ = token;
    if (!std::exchange(used_, true)) {
      first_ = token;
      // CURVE frees a frame before sending it. A plain frame stays until its last byte has left.
      if (first_within_ != Nanos::max() && dealer.get(zmq::sockopt::mechanism) == ZMQ_NULL)
        first_within_ += std::chrono::seconds(size / kLargeFrame);
    }
    until_next_ = queue_limit(lane_) / 4;
  }
  --until_next_;
  return outcome;
}

// libzmq reports room each time that half a queue has left, and does so before it frees the frames.
// So a working DEALER has room if the watched frame was freed before the socket is asked.
bool RedialWatch::has_given_up(zmq::socket_t& dealer, Nanos age, bool caller_reads) const {
  if (age < kRedialAfterError) return false;
  if (never_connected(age)) return true;
  // libzmq keeps the queue of an ended connection until all that the peer has sent is read.
  zmq::message_t unwanted;
  for (int i = 0; !caller_reads && i < queue_limit(lane_) && take_part(dealer, unwanted); ++i)
    continue;
  return newest_.expired() && (dealer.get(zmq::sockopt::events) & ZMQ_POLLOUT) == 0;
}

}  // namespace headrace::transport
