// How a starting node finds the plain nodes of its machine that admit other users, before it listens.
//
// Each such node holds an abstract Unix socket, whose name describes the node. Like loopback,
// such names belong to one network namespace, and they end with the process. Any user can take any
// name, so a name is only a reason to ask the node. docs/internals/protocol.md gives the format.
//
// Any thread. Nothing waits for another process.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "transport/endpoint.h"
#include "transport/system/forks.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

struct PrivateNode {
  std::uint64_t cluster = 0;  // The hash of the name.
  // Equal for two nodes that hear each other's beacons. 0 without a beacon.
  std::uint64_t discovery = 0;
  Endpoint endpoint{};  // Numeric.

  bool operator==(const PrivateNode&) const = default;
};

// Holds the name of a private node.
class PrivateNodeName final {
 public:
  // A wildcard in the endpoint becomes loopback.
  explicit PrivateNodeName(PrivateNode node);

 private:
  const Descriptor socket_;
  const NotForChildren not_for_children_ = NotForChildren::descriptor(socket_.get());
};

// Empty if /proc is not mounted.
std::vector<PrivateNode> find_private_nodes();
// `table` has the format of /proc/net/unix.
std::vector<PrivateNode> parse_private_nodes(std::string_view table);

}  // namespace headrace::transport
