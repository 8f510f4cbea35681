#include "transport/unix/unix_receiver.h"

#include <algorithm>
#include <cerrno>

#include "headrace/limits/messages.h"
#include "transport/unix/unix_socket.h"

namespace headrace::transport {

std::optional<Frame> UnixReceiver::take() {
  while (has_more()) {
    if (begin_ == end_) read();
    if (!assemble()) continue;
    length_bytes_ = filled_ = length_ = 0;
    return Frame(std::move(body_));
  }
  return std::nullopt;
}

// Moves bytes from the buffer into the frame, and returns whether the frame is complete.
bool UnixReceiver::assemble() {
  while (length_bytes_ < kUnixLengthBytes) {
    if (begin_ == end_) return false;
    length_ = length_ << 8 | static_cast<unsigned char>(buffer_[begin_++]);
    if (++length_bytes_ < kUnixLengthBytes) continue;
    ended_ = length_ > limits::kFrameBytes;
    if (ended_) return false;
    body_.rebuild(length_);
  }
  const auto size = std::min(end_ - begin_, length_ - filled_);
  std::copy_n(buffer_.data() + begin_, size, body_.data<char>() + filled_);
  begin_ += size;
  filled_ += size;
  return filled_ == length_;
}

// Reads the rest of the frame, and whatever follows the frame into the empty buffer.
void UnixReceiver::read() {
  const auto missing = body_.size() - filled_;
  std::array parts{iovec{body_.data<char>() + filled_, missing},
                   iovec{buffer_.data(), buffer_.size()}};
  msghdr message{};
  message.msg_iov = parts.data();
  message.msg_iovlen = parts.size();
  const auto result = ::recvmsg(socket_.get(), &message, MSG_DONTWAIT);
  ended_ = result == 0 || (result < 0 && errno != EAGAIN && errno != EINTR);
  const auto got = result > 0 ? static_cast<std::size_t>(result) : 0;
  // After a short read, another system call would most likely find nothing.
  readable_ = got == missing + buffer_.size();
  filled_ += std::min(got, missing);
  begin_ = 0;
  end_ = got - std::min(got, missing);
}

}  // namespace headrace::transport
