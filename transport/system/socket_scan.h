// Tells a slow connection from a stalled one. libzmq reports neither how much of a frame has left
// nor which descriptor a DEALER uses, so this looks through the descriptors of the process.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "headrace/time.h"
#include "transport/endpoint.h"

namespace headrace::transport {

struct SocketState {
  int fd = -1;
  Endpoint peer;
  Nanos round_trip{};
  std::uint64_t acknowledged = 0;  // Bytes, since the connection began.
  bool has_backlog = false;        // The peer has not acknowledged more than a few small messages.
  // Whether the backlog moves. False 0.5 s after the peer stops reading, and 3 s into a partition.
  bool advances = false;
  bool is_empty = true;  // The peer has acknowledged everything.
};

// Returns the TCP connections that `is_own` accepts. The others belong to the application, and must
// not influence Headrace. Costs a system call for each open descriptor, so call it only a few times
// a second, while something waits. Any thread. Empty without /proc.
std::vector<SocketState> scan_sockets(
    const std::function<bool(int fd, const Endpoint& peer)>& is_own);

std::vector<int> list_descriptors();

}  // namespace headrace::transport
