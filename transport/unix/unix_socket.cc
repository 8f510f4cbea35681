#include "transport/unix/unix_socket.h"

#include <sys/un.h>
#include <unistd.h>

#include <string>

namespace headrace::transport {
namespace {

// The kernel doubles this size, after limiting it to net.core.wmem_max. Four pieces of a large
// payload then fit, or one piece with that setting's usual default.
constexpr int kUnixBufferBytes = 768 << 10;

std::string data_name(const std::string& host, std::uint16_t port) {
  return "headrace-data-" + host + ":" + std::to_string(port);
}

SocketAddress unix_address(const std::string& name) {
  SocketAddress address;
  auto& local = reinterpret_cast<sockaddr_un&>(address.bytes);
  local.sun_family = AF_UNIX;
  // The first byte stays zero, which makes the name abstract.
  const auto size = 1 + name.copy(&local.sun_path[1], sizeof local.sun_path - 1);
  address.size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + size);
  return address;
}

Descriptor unix_socket() {
  return Descriptor(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

Descriptor connect_to_name(const std::string& name) {
  const auto address = unix_address(name);
  auto socket = unix_socket();
  if (!socket || ::connect(socket.get(), address.get(), address.size) != 0 || !is_own_user(socket))
    return Descriptor();
  ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDBUF, &kUnixBufferBytes, sizeof kUnixBufferBytes);
  return socket;
}

}  // namespace

Descriptor unix_bind(const std::string& name) {
  const auto address = unix_address(name);
  auto socket = unix_socket();
  const bool bound = socket && ::bind(socket.get(), address.get(), address.size) == 0;
  return bound ? std::move(socket) : Descriptor();
}

Descriptor unix_listen(const Endpoint& data) {
  auto socket = unix_bind(data_name(data.is_wildcard() ? "*" : data.host, data.port));
  const bool listens = socket && ::listen(socket.get(), SOMAXCONN) == 0;
  return listens ? std::move(socket) : Descriptor();
}

Descriptor unix_connect(const Endpoint& data) {
  auto socket = connect_to_name(data_name(data.host, data.port));
  // For any other host, the name with the wildcard would confuse a node of this machine with a node
  // that has the same port on another machine.
  if (!socket && data.is_loopback()) return connect_to_name(data_name("*", data.port));
  return socket;
}

bool is_own_user(const Descriptor& connection) {
  ucred peer{};
  socklen_t size = sizeof peer;
  return ::getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
         peer.uid == ::geteuid();
}

}  // namespace headrace::transport
