// The network interfaces of this machine, as they are now. Any thread.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "transport/endpoint.h"

struct ifaddrs;

namespace headrace::transport {

// A greater value is a faster link. A tunnel's own figure says nothing of the links that carry it.
struct InterfaceSpeed {
  enum class Medium : std::uint8_t { kTunnel, kRadio, kCable };
  Medium medium = Medium::kTunnel;
  int megabits = 0;  // Megabits per second, or 0 if unknown.
  auto operator<=>(const InterfaceSpeed&) const = default;
};

// One address of an interface that is up.
struct Interface {
  std::string name;
  unsigned index = 0;
  bool loopback = false;
  bool multicast = false;
  std::string host;  // the address, numeric; a link-local one names the interface
  bool ipv6 = false;
  bool link_local = false;  // IPv6 only
  in_addr_t address = 0;    // IPv4 only, network order
  in_addr_t broadcast = 0;  // IPv4 only; 0: none
  bool running = false;     // it has a link
  bool routed = false;      // the way out leads over it
  // A bridge that leads nowhere but to the containers and virtual machines here: other machines have
  // one with the same address.
  bool inner = false;
  InterfaceSpeed speed{};  // Only if `routed`.
  bool operator==(const Interface&) const = default;
};

// Empty if the kernel does not say.
std::vector<Interface> interfaces();

// How this machine reaches an address of another machine. A greater value is a better path.
struct Path {
  bool is_remote = true;  // False if this machine has the same address, except on loopback.
  // The link in whose network the address lies, so that no router need help. Inner bridges and
  // link-local addresses do not count, because their numbers are the same everywhere.
  std::optional<InterfaceSpeed> direct{};
  auto operator<=>(const Path&) const = default;
};

// The networks of the interfaces, as they were at construction.
class LocalNetworks final {
 public:
  LocalNetworks();
  // A name gets the default path.
  Path path_to(const std::string& host) const;

 private:
  std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> first_;
};

// Where other machines may reach this one, the likeliest first: at most wire::kHosts numeric
// addresses. Empty while there is only loopback.
std::vector<std::string> hosts_here();

// Whether `host` stands for loopback, or is the numeric address of an interface.
bool is_own_address(const std::string& host);
// The address of this machine from which the kernel would reach `to`. Empty if there is no route, or
// if `to` is not numeric.
std::string own_address_towards(const Endpoint& to);

// Equal where 127.0.0.1 is the same place: on one machine, in one network namespace. 0: not known.
std::uint64_t loopback_id();

// The numeric address, as in Interface::host; empty for another family than IPv4 and IPv6.
std::string numeric_host(const sockaddr* address);

// One end of a connection, as `of` (getsockname or getpeername) tells it; empty if there is none.
Endpoint socket_end(int fd, int (*of)(int, sockaddr*, socklen_t*));

}  // namespace headrace::transport
