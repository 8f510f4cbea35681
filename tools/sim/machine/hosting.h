// The two interfaces through which a Machine takes part in a replica set. See replica_set.h.
#pragma once

#include "core/context/replica_port.h"
#include "core/turn/actions.h"

namespace headrace::sim {

// The replica in a host's process. It starts, pauses and ends with that process.
class HostedReplica : public ReplicaPort {
 public:
  virtual std::optional<HostedSet> hosted() const = 0;
  virtual void started() = 0;
  virtual void ended(bool power) = 0;
  virtual void paused() = 0;
  virtual void resumed(bool told) = 0;
};

// The set's node has no disk and no process of its own, and uses those of its host instead.
class SetNodeHost {
 public:
  virtual ~SetNodeHost() = default;

  // The commit is reported with Machine::committed().
  virtual void propose(const Commit& commit) = 0;
  virtual bool has_lease() const = 0;
  // Ends the process of the host.
  virtual void crash(bool power) = 0;
};

}  // namespace headrace::sim
