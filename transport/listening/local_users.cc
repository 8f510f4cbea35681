#include "transport/listening/local_users.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "transport/system/tcp.h"

namespace headrace::transport {
namespace {

// The kernel's numbers for the states of a TCP socket.
constexpr std::uint8_t kStateEstablished = 1;
constexpr std::uint8_t kStateListen = 10;

// One end of a connection, in network byte order. An IPv4 address fills the first word.
struct SocketEnd {
  std::uint8_t family = AF_INET;
  std::array<std::uint32_t, 4> address{};
  std::uint16_t port = 0;

  bool operator==(const SocketEnd&) const = default;
};

// An IPv6 socket that carries IPv4 has the same end as an IPv4 socket.
SocketEnd make_end(int family, const void* address, std::uint16_t port) {
  SocketEnd end{static_cast<std::uint8_t>(family), {}, port};
  auto& words = end.address;
  std::memcpy(words.data(), address, family == AF_INET ? sizeof(in_addr) : sizeof(in6_addr));
  const bool mapped = words[0] == 0 && words[1] == 0 && words[2] == htonl(0xffff);
  return family == AF_INET6 && mapped ? SocketEnd{AF_INET, {words[3]}, port} : end;
}

SocketEnd make_end(const SocketAddress& at) {
  if (at.bytes.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(at.bytes);
    return make_end(AF_INET, &v4.sin_addr, v4.sin_port);
  }
  const auto& v6 = reinterpret_cast<const sockaddr_in6&>(at.bytes);
  return make_end(AF_INET6, &v6.sin6_addr, v6.sin6_port);
}

std::optional<SocketAddress> address_by(int fd, int (*of)(int, sockaddr*, socklen_t*)) {
  SocketAddress address{.size = sizeof(sockaddr_storage)};
  if (of(fd, reinterpret_cast<sockaddr*>(&address.bytes), &address.size) != 0) return std::nullopt;
  return address;
}

// False only if the address is certainly not one of this machine's.
bool may_be_local(SocketAddress address) {
  reinterpret_cast<sockaddr_in&>(address.bytes).sin_port = 0;  // The same place in both families.
  const Descriptor probe(::socket(address.bytes.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const int both_families = 0;
  ::setsockopt(probe.get(), IPPROTO_IPV6, IPV6_V6ONLY, &both_families, sizeof both_families);
  return ::bind(probe.get(), address.get(), address.size) == 0 || errno != EADDRNOTAVAIL;
}

SocketEnd source_of(const inet_diag_msg& socket) {
  return make_end(socket.idiag_family, socket.id.idiag_src, socket.id.idiag_sport);
}
SocketEnd destination_of(const inet_diag_msg& socket) {
  return make_end(socket.idiag_family, socket.id.idiag_dst, socket.id.idiag_dport);
}

// Reads an end such as "0100007F:1CFC", which has the words of the address as they are in memory.
bool read_end(const std::string& text, __be32 (&address)[4], __be16& port) {
  const auto colon = text.find(':');
  if (colon != 8 && colon != 32) return false;
  for (std::size_t at = 0; at < colon; at += 8)
    std::from_chars(text.data() + at, text.data() + at + 8, address[at / 8], 16);
  std::from_chars(text.data() + colon + 1, text.data() + text.size(), port, 16);
  port = htons(port);
  return true;
}

// All sockets in one of `states`. This is slow, but works in sandboxes that forbid netlink.
std::vector<inet_diag_msg> sockets_in_proc(std::uint32_t states) {
  std::vector<inet_diag_msg> all;
  for (const int family : {AF_INET, AF_INET6}) {
    std::ifstream table(family == AF_INET ? "/proc/net/tcp" : "/proc/net/tcp6");
    for (std::string row; std::getline(table, row);) {
      std::istringstream fields(row);
      inet_diag_msg socket{};
      std::string other, source, destination;
      unsigned state = 0;
      fields >> other >> source >> destination >> std::hex >> state >> std::dec >> other >> other >>
          other >> socket.idiag_uid >> other >> socket.idiag_inode;
      socket.idiag_family = static_cast<std::uint8_t>(family);
      socket.idiag_state = static_cast<std::uint8_t>(state);
      auto& id = socket.id;
      if (fields && state < 32 && (states & 1U << state) != 0 &&
          read_end(source, id.idiag_src, id.idiag_sport) &&
          read_end(destination, id.idiag_dst, id.idiag_dport))
        all.push_back(socket);
    }
  }
  return all;
}

// Questions to the kernel over NETLINK_SOCK_DIAG, which answers within the call.
class SocketDiagnosis final {
 public:
  bool is_open() const { return static_cast<bool>(netlink_); }

  // The socket with these two ends. The quick lookup misses a socket that is bound to a device, and
  // the thorough one reads the kernel's whole table.
  std::optional<inet_diag_msg> find(const SocketEnd& from, const SocketEnd& to, bool thorough) {
    for (const auto& socket : thorough ? list(from, to, ~0U) : ask(from, to, ~0U, 0)) {
      if (source_of(socket) == from && destination_of(socket) == to) return socket;
    }
    return std::nullopt;
  }

  // The sockets of both families with these ports, in one of `states`. If netlink does not
  // work, the result also has sockets with other ports.
  std::vector<inet_diag_msg> list(SocketEnd from, const SocketEnd& to, std::uint32_t states) {
    from.family = AF_INET;
    auto all = ask(from, to, states, NLM_F_DUMP);
    from.family = AF_INET6;
    for (const auto& socket : ask(from, to, states, NLM_F_DUMP)) all.push_back(socket);
    return all.empty() && !has_answered_ ? sockets_in_proc(states) : all;
  }

 private:
  std::vector<inet_diag_msg> ask(const SocketEnd& from, const SocketEnd& to, std::uint32_t states,
                                 int flags) {
    struct {
      nlmsghdr head;
      inet_diag_req_v2 body;
    } question{};
    question.head.nlmsg_len = sizeof question;
    question.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
    question.head.nlmsg_flags = static_cast<std::uint16_t>(NLM_F_REQUEST | flags);
    question.body.sdiag_family = from.family;
    question.body.sdiag_protocol = IPPROTO_TCP;
    question.body.idiag_states = states;
    auto& id = question.body.id;
    id.idiag_sport = from.port;
    id.idiag_dport = to.port;
    std::memcpy(id.idiag_src, from.address.data(), sizeof id.idiag_src);
    std::memcpy(id.idiag_dst, to.address.data(), sizeof id.idiag_dst);
    id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    if (::send(netlink_.get(), &question, sizeof question, 0) < 0) return {};
    return read_answer();
  }

  std::vector<inet_diag_msg> read_answer() {
    std::vector<inet_diag_msg> sockets;
    std::array<char, 8192> buffer{};
    for (;;) {
      const auto got = ::recv(netlink_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
      if (got <= 0) return sockets;
      const auto size = static_cast<std::size_t>(got);
      nlmsghdr head{};
      for (std::size_t at = 0; at + sizeof head <= size; at += NLMSG_ALIGN(head.nlmsg_len)) {
        std::memcpy(&head, buffer.data() + at, sizeof head);
        if (head.nlmsg_len < sizeof head || at + head.nlmsg_len > size) break;
        if (int error = -1;
            head.nlmsg_type == NLMSG_DONE && head.nlmsg_len >= sizeof head + sizeof error) {
          std::memcpy(&error, buffer.data() + at + sizeof head, sizeof error);
          has_answered_ |= error == 0;
        }
        if (head.nlmsg_type == SOCK_DIAG_BY_FAMILY &&
            head.nlmsg_len >= sizeof head + sizeof(inet_diag_msg)) {
          std::memcpy(&sockets.emplace_back(), buffer.data() + at + sizeof head,
                      sizeof(inet_diag_msg));
        }
      }
    }
  }

  Descriptor netlink_{::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)};
  bool has_answered_ = false;  // A list has ended without an error.
};

}  // namespace

Dialler dialler_of(int connection) {
  using Kind = Dialler::Kind;
  const auto here = address_by(connection, ::getsockname);
  const auto there = address_by(connection, ::getpeername);
  if (!here || !there) return {Kind::kGone};
  if (!may_be_local(*there)) return {Kind::kRemote};
  SocketDiagnosis kernel;
  // Anybody can bring about a shortage, so a shortage must not admit the dialler.
  if (!kernel.is_open() &&
      (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS))
    return {Kind::kShortage};
  const auto ours = make_end(*here);
  const auto theirs = make_end(*there);
  auto dialler = kernel.find(theirs, ours, false);
  if (!dialler) dialler = kernel.find(theirs, ours, true);
  if (dialler) {
    // A socket that has been closed reports the user 0.
    const bool held = dialler->idiag_state == kStateEstablished && dialler->idiag_inode != 0;
    return held ? Dialler{Kind::kUser, dialler->idiag_uid} : Dialler{Kind::kGone};
  }
  // Address translation hides the dialler's socket, and some kernels know no sockets at all.
  return {address_by(connection, ::getpeername) ? Kind::kUnknown : Kind::kGone};
}

std::optional<uid_t> other_user_of(const Dialler& dialler) {
  const bool other =
      dialler.kind == Dialler::Kind::kUser && dialler.user != 0 && dialler.user != ::geteuid();
  return other ? std::optional(dialler.user) : std::nullopt;
}

bool is_admitted(uid_t other_user, const std::vector<uid_t>& admitted_users) {
  return admitted_users.empty() || std::ranges::count(admitted_users, other_user) > 0;
}

std::optional<uid_t> listener_at(const Endpoint& at) {
  const auto address = address_of(at);
  if (!address || !may_be_local(*address)) return std::nullopt;
  const auto wanted = make_end(*address);
  std::optional<uid_t> on_all_addresses;
  for (const auto& socket : SocketDiagnosis().list(wanted, {}, 1U << kStateListen)) {
    const auto end = source_of(socket);
    if (end == wanted) return socket.idiag_uid;
    if (end.port == wanted.port && end.address == SocketEnd{}.address)
      on_all_addresses = socket.idiag_uid;
  }
  return on_all_addresses;
}

bool is_trusted_user(uid_t user) {
  constexpr uid_t kFirstOrdinaryUser = 1000;
  return user < kFirstOrdinaryUser || user == ::geteuid();
}

}  // namespace headrace::transport
