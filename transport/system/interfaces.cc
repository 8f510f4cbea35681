#include "transport/system/interfaces.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <iterator>
#include <memory>
#include <set>
#include <sstream>
#include <tuple>
#include <utility>

#include "core/wire/frame.h"
#include "core/wire/member.h"

namespace headrace::transport {

namespace {

in_addr_t ipv4(const sockaddr* address) {
  if (address == nullptr || address->sa_family != AF_INET) return 0;
  return reinterpret_cast<const sockaddr_in*>(address)->sin_addr.s_addr;
}

bool is_link_local(const sockaddr* address) {
  return address->sa_family == AF_INET6 &&
         IN6_IS_ADDR_LINKLOCAL(&reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr);
}

using Octets = std::array<unsigned char, sizeof(in6_addr)>;

Octets octets_of(const sockaddr* address, int family) {
  Octets octets{};
  if (family == AF_INET6) {
    const auto& v6 = reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr;
    std::memcpy(octets.data(), &v6, sizeof v6);
  } else {
    const auto& v4 = reinterpret_cast<const sockaddr_in*>(address)->sin_addr;
    std::memcpy(octets.data(), &v4, sizeof v4);
  }
  return octets;
}

bool same_network(const Octets& a, const Octets& b, const Octets& mask) {
  for (std::size_t i = 0; i < mask.size(); ++i) {
    if (((a[i] ^ b[i]) & mask[i]) != 0) return false;
  }
  return true;
}

// Of all interfaces that are up; null if the kernel does not say.
using Addresses = std::unique_ptr<ifaddrs, void (*)(ifaddrs*)>;
Addresses addresses() {
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) first = nullptr;
  return {first, ::freeifaddrs};
}

// Loopback has none by flag, and answers at the last address of its net all the same. So does an
// address that was added without `brd`, for which getifaddrs() reports the address itself.
in_addr_t broadcast_of(const ifaddrs& at) {
  const in_addr_t own = ipv4(at.ifa_addr), hosts = ~ipv4(at.ifa_netmask);
  if ((at.ifa_flags & IFF_LOOPBACK) != 0) return own | hosts;
  if ((at.ifa_flags & IFF_BROADCAST) == 0) return 0;
  if (ipv4(at.ifa_broadaddr) != own) return ipv4(at.ifa_broadaddr);
  return ntohl(hosts) > 1 ? own | hosts : 0;
}

// The interfaces with a default route, as the kernel lists its routes: text in columns.
std::set<std::string> ways_out() {
  std::set<std::string> names;
  const auto read = [&names](const char* file, std::size_t name, std::size_t to, std::size_t mask) {
    std::ifstream routes(file);
    for (std::string line; std::getline(routes, line);) {
      std::istringstream in(line);
      const std::vector<std::string> columns{std::istream_iterator<std::string>(in), {}};
      const auto is_zero = [&](std::size_t column) {
        return columns[column].find_first_not_of('0') == std::string::npos;
      };
      if (columns.size() > std::max({name, to, mask}) && is_zero(to) && is_zero(mask)) {
        names.insert(columns[name]);
      }
    }
  };
  read("/proc/net/route", 0, 1, 7);
  read("/proc/net/ipv6_route", 9, 0, 1);
  return names;
}

bool is_bridge(const std::string& name) {
  struct stat there {};
  return ::stat(("/sys/class/net/" + name + "/bridge").c_str(), &there) == 0;
}

// The names "wl" and "ww" are systemd's and the kernel's prefixes for Wi-Fi and for mobile networks.
InterfaceSpeed speed_of(const ifaddrs& at) {
  const std::string name = at.ifa_name;
  if (name.starts_with("wl") || name.starts_with("ww")) return {InterfaceSpeed::Medium::kRadio};
  if ((at.ifa_flags & (IFF_BROADCAST | IFF_LOOPBACK)) == 0) return {InterfaceSpeed::Medium::kTunnel};
  int megabits = 0;
  std::ifstream("/sys/class/net/" + name + "/speed") >> megabits;
  return {InterfaceSpeed::Medium::kCable, std::max(megabits, 0)};
}

}  // namespace

std::string numeric_host(const sockaddr* address) {
  if (address == nullptr) return {};
  const bool v6 = address->sa_family == AF_INET6;
  if (!v6 && address->sa_family != AF_INET) return {};
  const socklen_t size = v6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  std::array<char, INET6_ADDRSTRLEN + 1 + IF_NAMESIZE> text{};
  const int failed =
      ::getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return failed != 0 ? std::string() : text.data();
}

Endpoint socket_end(int fd, int (*of)(int, sockaddr*, socklen_t*)) {
  sockaddr_storage address{};
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  if (of(fd, generic, &size) != 0) return {};
  // The port stands at the same place in both families.
  return {numeric_host(generic), ntohs(reinterpret_cast<const sockaddr_in&>(address).sin_port)};
}

LocalNetworks::LocalNetworks() : first_(addresses()) {}

Path LocalNetworks::path_to(const std::string& host) const {
  Path path;
  Octets wanted{};
  const int family = host.find(':') != std::string::npos ? AF_INET6 : AF_INET;
  if (Endpoint{host}.is_link_local() || ::inet_pton(family, host.c_str(), wanted.data()) != 1) return path;
  for (const auto* at = first_.get(); at != nullptr; at = at->ifa_next) {
    const bool whole = at->ifa_addr != nullptr && at->ifa_netmask != nullptr;
    if ((at->ifa_flags & IFF_UP) == 0 || !whole || at->ifa_addr->sa_family != family) continue;
    const auto own = octets_of(at->ifa_addr, family);
    if (!same_network(own, wanted, octets_of(at->ifa_netmask, family))) continue;
    if (own == wanted && (at->ifa_flags & IFF_LOOPBACK) == 0) return {.is_remote = false};
    const bool is_inner = is_bridge(at->ifa_name) && !ways_out().contains(at->ifa_name);
    if ((at->ifa_flags & IFF_RUNNING) != 0 && !is_inner)
      path.direct = std::max(path.direct, std::optional(speed_of(*at)));
  }
  return path;
}

std::vector<Interface> interfaces() {
  std::vector<Interface> found;
  const auto all = addresses();
  const auto out = ways_out();
  for (const auto* at = all.get(); at != nullptr; at = at->ifa_next) {
    Interface interface;
    interface.host = numeric_host(at->ifa_addr);
    if ((at->ifa_flags & IFF_UP) == 0 || interface.host.empty()) continue;
    interface.name = at->ifa_name;
    interface.index = ::if_nametoindex(at->ifa_name);
    interface.loopback = (at->ifa_flags & IFF_LOOPBACK) != 0;
    // The flag is not set on loopback, which carries multicast all the same.
    interface.multicast = interface.loopback || (at->ifa_flags & IFF_MULTICAST) != 0;
    interface.ipv6 = at->ifa_addr->sa_family == AF_INET6;
    interface.link_local = is_link_local(at->ifa_addr);
    if (!interface.ipv6) {
      interface.address = ipv4(at->ifa_addr);
      interface.broadcast = broadcast_of(*at);
    }
    interface.running = (at->ifa_flags & IFF_RUNNING) != 0;
    interface.routed = out.contains(interface.name);
    interface.inner = !interface.routed && is_bridge(interface.name);
    if (interface.routed) interface.speed = speed_of(*at);
    if (interface.index != 0) found.push_back(std::move(interface));
  }
  return found;
}

std::vector<std::string> hosts_here() {
  // A machine without IPv4 has IPv6, at least on its links.
  const auto scope = [](const Interface& one) { return !one.ipv6 ? 2 : one.link_local ? 0 : 1; };
  const auto rank = [&](const Interface& one) {
    return std::tuple(!one.inner, one.running, scope(one), one.routed, one.speed);
  };
  auto all = interfaces();
  std::erase_if(all, [](const Interface& one) { return one.loopback; });
  std::stable_sort(all.begin(), all.end(),
                   [&](const Interface& a, const Interface& b) { return rank(a) > rank(b); });
  std::vector<std::string> hosts;
  std::set<std::pair<std::string, int>> told;
  for (const auto& one : all) {
    // Of the many IPv6 addresses of an interface some last for a day only.
    const bool further = one.ipv6 && !told.emplace(one.name, scope(one)).second;
    if (!further && hosts.size() < wire::kHosts) hosts.push_back(one.host);
  }
  return hosts;
}

std::uint64_t loopback_id() {
  std::string boot;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
  struct stat network {};
  if (boot.empty() || ::stat("/proc/self/ns/net", &network) != 0) return 0;
  return wire::cluster_hash(boot + " " + std::to_string(network.st_ino));
}

bool is_own_address(const std::string& host) {
  return Endpoint{host}.is_loopback() ||
         std::ranges::any_of(interfaces(), [&](const auto& one) { return one.host == host; });
}

// Connecting a UDP socket only looks up the route, and sends nothing.
std::string own_address_towards(const Endpoint& to) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(to.host.c_str(), std::to_string(to.port).c_str(), &hints, &found) != 0) return {};
  std::string own;
  if (const int fd = ::socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0); fd >= 0) {
    if (::connect(fd, found->ai_addr, found->ai_addrlen) == 0) own = socket_end(fd, ::getsockname).host;
    ::close(fd);
  }
  ::freeaddrinfo(found);
  return own;
}

}  // namespace headrace::transport
