// Tells a slow connection from a stalled one. libzmq reports neither how much of a frame has left
// nor which descriptor a DEALER uses, so this asks the kernel about all sockets of the process.
#pragma once

#include <cstdint>
#include <vector>

#include "headrace/time.h"
#include "transport/endpoint.h"

namespace headrace::transport {

// A TCP connection with more than a few small messages that its peer has not acknowledged.
struct SendBacklog {
  int fd = -1;
  Endpoint peer;
  std::uint64_t acknowledged = 0;  // Bytes, since the connection began.
  bool advances = false;  // False 0.5 s after the peer stops reading, and 3 s into a partition.
};

// Costs a system call for each open descriptor, so call it only a few times a second, while
// something waits. Any thread. Empty without /proc.
std::vector<SendBacklog> send_backlogs();
Nanos longest_round_trip();  // Of all connections. It costs as much.

std::vector<int> list_descriptors();

}  // namespace headrace::transport
