// UnixReceiver: the listening end of one Unix socket (see unix_socket.h). It cuts the stream into
// frames. Small frames pass through a buffer, and large frames are read into their own memory.
//
// Made by the acceptor's thread, and then used by the Transport's thread. Nothing blocks.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>

#include "transport/frame.h"
#include "transport/system/forks.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

class UnixReceiver final {
 public:
  // The receiver holds a reference to `place`, whose use count is the listener's connection count.
  UnixReceiver(Descriptor socket, std::shared_ptr<const void> place)
      : socket_(std::move(socket)), place_(std::move(place)) {}

  int fd() const { return socket_.get(); }
  void on_readable() { readable_ = true; }
  // Returns the next frame, or nothing if no whole frame has arrived.
  std::optional<Frame> take();
  // Whether take() may find a frame without a further on_readable().
  bool has_more() const { return !ended_ && (readable_ || begin_ < end_); }
  // The peer has closed the connection, or has announced a frame above limits::kFrameBytes.
  bool has_ended() const { return ended_; }

 private:
  bool assemble();
  void read();

  const Descriptor socket_;
  const NotForChildren not_for_children_ = NotForChildren::descriptor(socket_.get());
  const std::shared_ptr<const void> place_;
  bool readable_ = false;
  bool ended_ = false;
  std::array<char, 8192> buffer_{};
  std::size_t begin_ = 0, end_ = 0;  // The unused bytes of the buffer.
  // The frame that is arriving.
  std::size_t length_bytes_ = 0;
  std::uint32_t length_ = 0;
  zmq::message_t body_;
  std::size_t filled_ = 0;
};

}  // namespace headrace::transport
