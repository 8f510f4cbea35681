// UnixSender: the dialling end of a Unix socket (see unix_socket.h). It writes a frame at once if
// it can. Frames wait in its queue until the listener has admitted the connection, and while the
// kernel's buffer is full. After a failure, the owner sends the waiting frames over TCP.
//
// Owned by Dealers, and used by one thread at a time. Nothing blocks.
#pragma once

#include <poll.h>

#include <deque>
#include <memory>

#include "headrace/limits/sockets.h"
#include "headrace/time.h"
#include "transport/spare_frames.h"
#include "transport/system/forks.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

// A listener that needs longer is stopped or has no free descriptor.
inline constexpr Millis kUnixAdmissionTime{1'000};

class UnixSender final {
 public:
  // `spare` receives the memory of the frames that have left, and must outlive the sender.
  UnixSender(Descriptor socket, SpareFrames& spare);

  bool has_room() const { return queue_.size() < std::size_t{limits::kDataFrames}; }
  // Takes the frame. There must be room.
  void put(Bytes& frame);

  // While frames wait, call advance() when awaited() is ready, and at deadline() at the latest.
  bool has_backlog() const { return !queue_.empty(); }
  pollfd awaited() const;
  MonoTime deadline() const { return state_ == State::kAdmitted ? kNever : admit_by_; }
  void advance(MonoTime now);

  bool has_failed() const { return state_ == State::kFailed; }
  // The frames that the peer cannot have received, because they were not written completely.
  std::deque<Bytes> take_backlog() { return std::exchange(queue_, {}); }

 private:
  enum class State : unsigned char { kWaiting, kAdmitted, kFailed };

  void read_admission(MonoTime now);
  bool write(Bytes& frame);

  const Descriptor socket_;
  const NotForChildren not_for_children_ = NotForChildren::descriptor(socket_.get());
  SpareFrames& spare_;
  const MonoTime admit_by_;
  State state_ = State::kWaiting;
  std::deque<Bytes> queue_;
  std::size_t written_ = 0;  // The bytes of the first frame that have left, including its length.
};

}  // namespace headrace::transport
