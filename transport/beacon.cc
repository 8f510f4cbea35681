#include "transport/beacon.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "core/wire/beacon.h"

namespace headrace::transport {

namespace {

constexpr in_addr_t kGroup = 0xEFFF4A14;  // 239.255.74.20: of the scope that an organisation keeps
constexpr const char* kGroupIpv6 = "ff12::7420";  // of one link; of no registry
constexpr int kReceiveBytes = 256 << 10;          // a flood is the kernel's to drop
constexpr int kStrangersAtOnce = 64;

template <typename T>
bool set(int fd, int level, int option, const T& value) {
  return ::setsockopt(fd, level, option, &value, sizeof value) == 0;
}

sockaddr_in address_of(in_addr_t host, std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = host;
  address.sin_port = htons(port);
  return address;
}

sockaddr_in6 address_of(const in6_addr& host, std::uint16_t port, unsigned interface) {
  sockaddr_in6 address{};
  address.sin6_family = AF_INET6;
  address.sin6_addr = host;
  address.sin6_port = htons(port);
  address.sin6_scope_id = interface;
  return address;
}

in6_addr group_ipv6() {
  in6_addr group{};
  ::inet_pton(AF_INET6, kGroupIpv6, &group);
  return group;
}

bool is_loopback(const sockaddr_storage& from) {
  if (from.ss_family == AF_INET6) {
    return IN6_IS_ADDR_LOOPBACK(&reinterpret_cast<const sockaddr_in6&>(from).sin6_addr);
  }
  return ntohl(reinterpret_cast<const sockaddr_in&>(from).sin_addr.s_addr) >> 24 == 127;
}

// Not what other programs of this machine have joined; no further than the next router.
void set_up_ipv4(int fd) {
  set(fd, SOL_SOCKET, SO_BROADCAST, 1);
  set(fd, IPPROTO_IP, IP_MULTICAST_ALL, 0);
  set(fd, IPPROTO_IP, IP_MULTICAST_LOOP, 1);
  set(fd, IPPROTO_IP, IP_MULTICAST_TTL, 1);
}

void set_up_ipv6(int fd) {
  set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1);
  set(fd, IPPROTO_IPV6, IPV6_MULTICAST_ALL, 0);
  set(fd, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, 1);
  set(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, 1);
}

template <typename Address>
bool bind_to(int fd, const Address& address) {
  return ::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
}

bool change_group(int fd, int option, const Interface& interface) {
  ip_mreqn group{};
  group.imr_multiaddr.s_addr = htonl(kGroup);
  group.imr_address.s_addr = interface.address;
  group.imr_ifindex = static_cast<int>(interface.index);
  return set(fd, IPPROTO_IP, option, group);
}

tl::unexpected<Error> failed(std::uint16_t port, int error) {
  const auto what = "cannot open the discovery beacon on UDP port " + std::to_string(port) + ": ";
  if (error == EADDRINUSE) {
    return fail(Code::kInUse,
                what + "another program holds the port exclusively; choose another with "
                       "--beacon-port or HEADRACE_BEACON");
  }
  return fail(Code::kFull, what + std::strerror(error));
}

}  // namespace

Result<Beacon> Beacon::open(std::uint16_t port, BeaconReach reach) {
  const bool ipv6 = reach == BeaconReach::kLanByIpv6;
  const int fd = ::socket(ipv6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return failed(port, errno);
  Beacon beacon(fd, port, reach);
  // REUSEADDR, not REUSEPORT: nodes of several users share the port.
  set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  set(fd, SOL_SOCKET, SO_RCVBUF, kReceiveBytes);
  if (ipv6) {
    set_up_ipv6(fd);
  } else {
    set_up_ipv4(fd);
  }
  const bool bound = ipv6 ? bind_to(fd, address_of(in6addr_any, port, 0))
                          : bind_to(fd, address_of(INADDR_ANY, port));
  if (!bound) return failed(port, errno);
  beacon.look_around();
  return beacon;
}

Beacon::Beacon(Beacon&& other) noexcept
    : fd_(std::exchange(other.fd_, -1)),
      members_(std::exchange(other.members_, {})),
      not_for_children_(std::exchange(other.not_for_children_, {})),
      port_(other.port_),
      reach_(other.reach_),
      interfaces_(std::move(other.interfaces_)),
      stats_(other.stats_) {}

Beacon::~Beacon() {
  not_for_children_.clear();
  for (const int fd : members_) ::close(fd);
  if (fd_ >= 0) ::close(fd_);
}

// By IPv6 over the address that each link has: further ones would say the same again.
bool Beacon::reaches(const Interface& interface) const {
  if (by_ipv6()) return interface.link_local && interface.multicast && !interface.loopback;
  return !interface.ipv6 && interface.loopback == (reach_ == BeaconReach::kLoopback);
}

// Fails if another address of the interface has joined already: then it has.
void Beacon::join(const Interface& interface) {
  if (by_ipv6()) {
    set(fd_, IPPROTO_IPV6, IPV6_JOIN_GROUP, ipv6_mreq{group_ipv6(), interface.index});
    return;
  }
  if (change_group(fd_, IP_ADD_MEMBERSHIP, interface) || errno != ENOBUFS) return;
  // The kernel lets a socket join on some twenty interfaces. Others join in its place, and it takes
  // what any socket of this machine has joined.
  set(fd_, IPPROTO_IP, IP_MULTICAST_ALL, 1);
  if (!members_.empty() && change_group(members_.back(), IP_ADD_MEMBERSHIP, interface)) return;
  const int fd = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  members_.push_back(fd);
  not_for_children_.push_back(NotForChildren::descriptor(fd));
  change_group(fd, IP_ADD_MEMBERSHIP, interface);
}

// Containers come and go, each with an interface.
void Beacon::leave(const Interface& gone) {
  if (by_ipv6()) return;
  change_group(fd_, IP_DROP_MEMBERSHIP, gone);
  for (const int fd : members_) change_group(fd, IP_DROP_MEMBERSHIP, gone);
}

void Beacon::look_around() {
  auto found = interfaces();
  std::erase_if(found, [this](const Interface& one) { return !reaches(one); });
  for (const auto& before : interfaces_) {
    const auto same = [&](const Interface& one) { return one.index == before.index; };
    if (std::none_of(found.begin(), found.end(), same)) leave(before);
  }
  for (const auto& interface : found) {
    const bool known =
        std::find(interfaces_.begin(), interfaces_.end(), interface) != interfaces_.end();
    if (!known && interface.multicast) join(interface);
  }
  interfaces_ = std::move(found);
}

template <typename Address>
void Beacon::send_to(BytesView packet, const Address& to) {
  const auto sent = ::sendto(fd_, packet.data(), packet.size(), MSG_NOSIGNAL,
                             reinterpret_cast<const sockaddr*>(&to), sizeof to);
  ++(sent < 0 ? stats_.unsent : stats_.sent);
}

void Beacon::multicast(BytesView packet, const Interface& from) {
  if (by_ipv6()) return send_to(packet, address_of(group_ipv6(), port_, from.index));
  ip_mreqn over{};
  over.imr_address.s_addr = from.address;
  over.imr_ifindex = static_cast<int>(from.index);
  set(fd_, IPPROTO_IP, IP_MULTICAST_IF, over);
  send_to(packet, address_of(htonl(kGroup), port_));
}

void Beacon::send(BytesView packet) {
  for (const auto& interface : interfaces_) {
    if (interface.multicast) multicast(packet, interface);
    if (interface.broadcast != 0) send_to(packet, address_of(interface.broadcast, port_));
  }
}

std::optional<Beacon::Datagram> Beacon::take() {
  for (int looked = 0; looked < kStrangersAtOnce; ++looked) {
    std::array<char, wire::kBeaconBytes + 1> bytes{};
    sockaddr_storage from{};
    auto* source = reinterpret_cast<sockaddr*>(&from);
    socklen_t size = sizeof from;
    const auto got = ::recvfrom(fd_, bytes.data(), bytes.size(), 0, source, &size);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return {};
    Datagram datagram{Bytes(bytes.data(), static_cast<std::size_t>(got)), numeric_host(source)};
    // The kernel lets no loopback address in from outside, so it is one of ours.
    if (is_loopback(from) == (reach_ == BeaconReach::kLoopback)) return datagram;
    ++stats_.strangers;
    stranger_ = std::move(datagram);
  }
  return {};
}

void BeaconStats::metrics(MetricList& out) const {
  out.counter("headrace_beacons_sent_total", sent, "Beacon datagrams that this node sent.");
  out.counter("headrace_beacons_unsent_total", unsent,
              "Beacon datagrams that the kernel refused to send.");
  out.counter("headrace_beacons_out_of_range_total", strangers,
              "Datagrams from networks on which this node does not discover others.");
}

}  // namespace headrace::transport
