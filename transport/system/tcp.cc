#include "transport/system/tcp.h"

#include <arpa/inet.h>
#include <linux/tcp.h>
#include <net/if.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <system_error>

#include "transport/system/interfaces.h"

namespace headrace::transport {
namespace {

Descriptor tcp_socket(const SocketAddress& address) {
  return Descriptor(
      ::socket(address.bytes.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

void set_option(const Descriptor& socket, int level, int name, int value) {
  ::setsockopt(socket.get(), level, name, &value, sizeof value);
}

}  // namespace

Descriptor::~Descriptor() {
  if (fd_ >= 0) ::close(fd_);
}

std::optional<SocketAddress> address_of(const Endpoint& at) {
  SocketAddress address;
  auto* v4 = reinterpret_cast<sockaddr_in*>(&address.bytes);
  if (::inet_pton(AF_INET, at.host.c_str(), &v4->sin_addr) == 1) {
    v4->sin_family = AF_INET;
    v4->sin_port = htons(at.port);
    address.size = sizeof *v4;
    return address;
  }
  auto* v6 = reinterpret_cast<sockaddr_in6*>(&address.bytes);
  const auto zone = at.host.find('%');
  if (::inet_pton(AF_INET6, at.host.substr(0, zone).c_str(), &v6->sin6_addr) != 1) return {};
  v6->sin6_family = AF_INET6;
  v6->sin6_port = htons(at.port);
  if (zone != std::string::npos) v6->sin6_scope_id = ::if_nametoindex(at.host.c_str() + zone + 1);
  address.size = sizeof *v6;
  return address;
}

Error listen_error(const Endpoint& at, int error) {
  const std::string where = "cannot listen on " + at.text() + ": ";
  const std::string port = "port " + std::to_string(at.port);
  switch (error) {
    case EADDRINUSE:
      return {
          Code::kInUse,
          where + port +
              " is taken by another program; stop it, or give another port (0 takes a free one)"};
    case EACCES: return {Code::kForbidden, where + port + " needs privileges; give one above 1023"};
    case EADDRNOTAVAIL:
    case ENODEV:
    case EINVAL:
    case EAFNOSUPPORT:
      return {
          Code::kInvalid,
          where + "no interface of this machine has that address; give one that has, or * for all"};
    default: return {Code::kInternal, where + std::generic_category().message(error)};
  }
}

Result<Descriptor> tcp_listen(Endpoint& at) {
  const bool everywhere = at.host == "*";
  auto address = address_of(everywhere ? Endpoint{"::", at.port} : at);
  if (!address) return fail(listen_error(at, EINVAL));
  auto socket = tcp_socket(*address);
  if (!socket && everywhere) {  // This machine has no IPv6.
    address = address_of({"0.0.0.0", at.port});
    if (address) socket = tcp_socket(*address);
  }
  if (!socket || !address) return fail(listen_error(at, errno));
  set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1);
  if (address->bytes.ss_family == AF_INET6) set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (::bind(socket.get(), address->get(), address->size) != 0 ||
      ::listen(socket.get(), SOMAXCONN) != 0) {
    return fail(listen_error(at, errno));
  }
  at.port = socket_end(socket.get(), ::getsockname).port;
  return socket;
}

Descriptor tcp_connect(const Endpoint& to) {
  const auto address = address_of(to);
  if (!address) return Descriptor();
  auto socket = tcp_socket(*address);
  const bool begun = socket && (::connect(socket.get(), address->get(), address->size) == 0 ||
                                errno == EINPROGRESS || errno == EINTR);
  return begun ? std::move(socket) : Descriptor();
}

void tcp_keep_alive(const Descriptor& socket) {
  set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, 2);
  set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, 1);
  set_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, 6'000);
}

bool tcp_receive(const Descriptor& socket, Bytes& buffer, std::size_t most) {
  const auto had = buffer.size();
  if (had >= most) return true;
  buffer.resize(most);
  const auto got = ::recv(socket.get(), buffer.data() + had, most - had, MSG_DONTWAIT);
  const bool open = got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
  buffer.resize(had + (got > 0 ? static_cast<std::size_t>(got) : 0));
  return open;
}

bool tcp_send(const Descriptor& socket, BytesView bytes) {
  const auto sent = ::send(socket.get(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  return std::cmp_equal(sent, bytes.size());
}

TcpCounts tcp_counts(int connection) {
  constexpr std::uint8_t kTcpEstablished = 1;
  tcp_info info{};
  socklen_t size = sizeof info;
  ::getsockopt(connection, IPPROTO_TCP, TCP_INFO, &info, &size);
  return {info.tcpi_bytes_acked, info.tcpi_bytes_received,           info.tcpi_data_segs_in,
          Micros{info.tcpi_rtt}, info.tcpi_state == kTcpEstablished, info.tcpi_unacked};
}

}  // namespace headrace::transport
