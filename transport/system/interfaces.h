// The network interfaces of this machine, as they are now. Any thread.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "transport/endpoint.h"

namespace headrace::transport {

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
  bool operator==(const Interface&) const = default;
};

// Empty if the kernel does not say.
std::vector<Interface> interfaces();

// The first of these numeric addresses that lies in the network of an interface, so that no router
// need help. What is this machine's own, loopback apart, or lies behind an inner bridge does not: it
// is somebody else's who has one like it.
std::optional<std::string> nearest(const std::vector<std::string>& hosts);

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
