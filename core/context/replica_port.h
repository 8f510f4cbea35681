// ReplicaPort: how a Peer reaches the replica that its node may host. Implemented in nodes/replica
// and in the simulator. The Peer's thread calls it, and no function blocks or calls the Peer.
#pragma once

#include <string>

#include "core/call/replica_calls.h"
#include "core/wire/codec.h"

namespace headrace {

struct HostedSet {
  NodeId id{};  // Of the set's node.
  std::string name{};

  bool operator==(const HostedSet&) const = default;
};

class ReplicaPort {
 public:
  virtual ~ReplicaPort() = default;

  // A message of the kind wire::Kind::kReplica. `in` is positioned after the kind.
  virtual void receive(const NodeId& from, wire::Reader& in) = 0;
  virtual call::ReplicaView view() const = 0;
  virtual Result<void> change(const call::ChangeReplicas& call) = 0;
  // The shared records say that this set's node has retired, so the set has been dissolved.
  virtual void on_retired(const NodeId& set) = 0;
  // True at the node of a set that has several voters. Such a node ends when its commits stall.
  virtual bool ends_if_stalled() const { return false; }
};

}  // namespace headrace
