#include "transport/unix/unix_sender.h"

#include <arpa/inet.h>

#include <array>
#include <cerrno>

#include "core/base/check.h"
#include "transport/system/steady_time.h"
#include "transport/unix/unix_socket.h"

namespace headrace::transport {

UnixSender::UnixSender(Descriptor socket, SpareFrames& spare)
    : socket_(std::move(socket)), spare_(spare), admit_by_(steady_now() + kUnixAdmissionTime) {}

void UnixSender::put(Bytes& frame) {
  HEADRACE_CHECK(frame.size() <= limits::kFrameBytes);
  if (state_ == State::kAdmitted && queue_.empty() && write(frame)) return;
  queue_.push_back(std::exchange(frame, {}));
}

pollfd UnixSender::awaited() const {
  return {socket_.get(), static_cast<short>(state_ == State::kWaiting ? POLLIN : POLLOUT), 0};
}

void UnixSender::advance(MonoTime now) {
  if (state_ == State::kWaiting) read_admission(now);
  while (state_ == State::kAdmitted && !queue_.empty() && write(queue_.front())) queue_.pop_front();
}

void UnixSender::read_admission(MonoTime now) {
  Bytes answer;
  const bool open = tcp_receive(socket_, answer, 1);
  if (open && answer.empty() && now < admit_by_) return;
  state_ = answer.starts_with(kUnixAdmitted) ? State::kAdmitted : State::kFailed;
}

// Returns whether the whole frame has left. The frame is empty then.
bool UnixSender::write(Bytes& frame) {
  std::uint32_t length = htonl(static_cast<std::uint32_t>(frame.size()));
  const auto of_length = std::min(written_, kUnixLengthBytes);
  const auto of_frame = written_ - of_length;
  std::array parts{
      iovec{reinterpret_cast<char*>(&length) + of_length, kUnixLengthBytes - of_length},
      iovec{frame.data() + of_frame, frame.size() - of_frame}};
  msghdr message{};
  message.msg_iov = parts.data();
  message.msg_iovlen = parts.size();
  const auto sent = ::sendmsg(socket_.get(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent < 0) {
    if (errno != EAGAIN && errno != EINTR) state_ = State::kFailed;
    return false;
  }
  written_ += static_cast<std::size_t>(sent);
  if (written_ < kUnixLengthBytes + frame.size()) return false;
  written_ = 0;
  spare_.give(std::exchange(frame, {}));
  return true;
}

}  // namespace headrace::transport
