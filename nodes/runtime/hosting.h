// The two ways in which a node takes part in a replica set: as a host, or as the set's node.
// nodes/replica implements both interfaces. See docs/internals/runtime.md.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/base/metric_list.h"
#include "core/context/replica_port.h"
#include "core/turn/actions.h"
#include "nodes/runtime/board.h"
#include "nodes/runtime/setup.h"
#include "nodes/storage/storage.h"

namespace headrace::runtime {

// What a host may use of its node, until Hosting::close() returns.
struct HostParts {
  const Setup& setup;
  const Board& board;
  Log note;
  std::function<void(std::function<void()>)> post;  // Runs a task on the loop. Any thread.
};

// Every node with a data directory has one. The loop owns it, and it outlives each Peer. Only the
// constructor and close() block.
class Hosting : public ReplicaPort {
 public:
  struct Output {
    std::vector<Send> sends;
    std::vector<SystemEvent> events;
  };

  // Once in each turn of the loop, after the inputs.
  virtual Output end_turn(MonoTime now) = 0;
  virtual MonoTime next_timer() const = 0;
  virtual const std::optional<HostedSet>& hosted() const = 0;  // For Peer::set_hosted().
  virtual void metrics(MetricList& out) const = 0;

  // The node is about to close, so another host should become the primary.
  virtual void resign() = 0;
  virtual bool has_resigned() const = 0;
  // Ends the set's node and closes the replica. Gives up on a disk that does not answer.
  virtual void close() = 0;
};

// The lease and the store of a set's node. Any thread may call.
class SetAccess {
 public:
  virtual ~SetAccess() = default;

  // False from the end of the lease on. The node must then send nothing more.
  virtual bool holds() = 0;
  virtual std::unique_ptr<Storage> open_storage() = 0;
};

// Makes a Runtime the node of a replica set. Its `data` option names the host's directory.
struct SetNodeOptions {
  NodeId id{};
  Bytes place{};                       // For PeerConfig::place.
  Protection protection{};             // The host's, with revocations of its own.
  std::vector<std::string> members{};  // Endpoints of the members that the host knows.
  std::shared_ptr<SetAccess> access{};
  std::shared_ptr<ReplicaPort> probes{};  // Receives the probes of the other hosts.
};

}  // namespace headrace::runtime
