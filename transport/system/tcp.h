// Plain TCP sockets that do not block, for the few exchanges that libzmq does not carry.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/time.h"
#include "transport/endpoint.h"

namespace headrace::transport {

// Owns a file descriptor.
class Descriptor final {
 public:
  explicit Descriptor(int fd = -1) : fd_(fd) {}
  ~Descriptor();
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }

  int get() const { return fd_; }
  explicit operator bool() const { return fd_ >= 0; }

 private:
  int fd_;
};

struct SocketAddress {
  sockaddr_storage bytes{};
  socklen_t size = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&bytes); }
};
// Nothing unless the host is a numeric address.
std::optional<SocketAddress> address_of(const Endpoint& at);

// The error for a failed bind. `error` is an errno value.
Error listen_error(const Endpoint& at, int error);
// Listens at `at`, and sets its port to the bound port. Fails with kInUse, kForbidden or kInvalid.
Result<Descriptor> tcp_listen(Endpoint& at);
// Begins to connect. Returns no descriptor if the attempt fails at once.
Descriptor tcp_connect(const Endpoint& to);
// Makes the kernel end the connection when the other host has not answered for a few seconds.
void tcp_keep_alive(const Descriptor& socket);

// Appends what has arrived, until `buffer` has `most` bytes. False: the connection has ended.
bool tcp_receive(const Descriptor& socket, Bytes& buffer, std::size_t most);
// Sends a few kilobytes, for which a new connection always has room. False if that fails.
bool tcp_send(const Descriptor& socket, BytesView bytes);

// The bytes that a connection has carried. Zeros if the kernel does not say.
struct TcpCounts {
  std::uint64_t acknowledged = 0;  // By the other end.
  std::uint64_t received = 0;
  std::uint32_t segments = 0;  // In which the received bytes came. The count wraps around.
  Nanos round_trip{};
  bool is_established = false;
  std::uint32_t unaccepted = 0;  // At a listener: the connections that wait for accept().
};
TcpCounts tcp_counts(int connection);

}  // namespace headrace::transport
