// What the phase of a replica set means for its hosts. Nodes and the simulator share these rules.
#pragma once

#include "core/call/replica_calls.h"

namespace headrace::replica {

// Whether the hosts send their new jobs to the set. They do so until a dissolved set has retired,
// because a job in a host's own store would overtake the earlier jobs of its key.
constexpr bool hosts_use_set(call::SetPhase phase) { return phase != call::SetPhase::kForming; }

}  // namespace headrace::replica
