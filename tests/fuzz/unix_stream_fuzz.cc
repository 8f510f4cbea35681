// Any bytes as the stream of a Unix socket. The first byte says in which pieces the other bytes
// arrive. The receiver must find the same frames as a reader that has the whole stream.
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>
#include <vector>

#include "core/base/check.h"
#include "headrace/limits/messages.h"
#include "transport/unix/unix_receiver.h"
#include "transport/unix/unix_socket.h"

namespace headrace::transport {
namespace {

struct Stream {
  std::vector<std::string> frames;
  bool ended = false;
  bool operator==(const Stream&) const = default;
};

Stream cut_whole(std::string_view bytes) {
  Stream stream;
  while (bytes.size() >= kUnixLengthBytes) {
    std::size_t length = 0;
    for (const char byte : bytes.substr(0, kUnixLengthBytes))
      length = length << 8U | static_cast<unsigned char>(byte);
    bytes.remove_prefix(kUnixLengthBytes);
    stream.ended = length > limits::kFrameBytes;
    if (stream.ended || length > bytes.size()) break;
    stream.frames.emplace_back(bytes.substr(0, length));
    bytes.remove_prefix(length);
  }
  return stream;
}

Stream receive(std::string_view bytes, std::size_t piece_bytes) {
  std::array<int, 2> ends{};
  HEADRACE_CHECK(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
  const Descriptor sender(ends[0]);
  UnixReceiver receiver(Descriptor(ends[1]), nullptr);
  Stream stream;
  for (std::size_t at = 0; at < bytes.size() && !stream.ended; at += piece_bytes) {
    const auto piece = bytes.substr(at, piece_bytes);
    HEADRACE_CHECK(::write(sender.get(), piece.data(), piece.size()) == std::ssize(piece));
    receiver.on_readable();
    while (const auto frame = receiver.take()) stream.frames.emplace_back(frame->bytes());
    stream.ended = receiver.has_ended();
  }
  return stream;
}

}  // namespace
}  // namespace headrace::transport

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace headrace::transport;
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::size_t piece_bytes = 1 + std::size_t{data[0]} * data[0];
  HEADRACE_CHECK(receive(bytes, piece_bytes) == cut_whole(bytes));
  return 0;
}
