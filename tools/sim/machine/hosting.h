// The two seams at which a Machine takes part in a replica set. See replica_set.h.
#pragma once

#include "core/context/replica_port.h"
#include "core/turn/actions.h"

namespace headrace::sim {

// What lives in the process of a machine that can host a set, and shares the fate of that process.
class HostedReplica : public ReplicaPort {
 public:
  virtual std::optional<HostedSet> hosted() const = 0;
  virtual void started() = 0;
  virtual void ended(bool power) = 0;
  virtual void paused() = 0;
  virtual void resumed(bool told) = 0;
};

// What the set's node has instead of a disk and a process of its own.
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
