// Finds the replica sets of a cluster by asking their hosts. Any thread except the node's loop.
#pragma once

#include <vector>

#include "headrace/replicas.h"
#include "nodes/control/call_target.h"

namespace headrace::control {

// The sets, sorted by name. All live members with a store are asked at once, and a member that does
// not answer within 1.5 s counts as offline. Fails only if the node of `target` does not answer
// within `timeout`, or refuses the caller.
Result<std::vector<ReplicaSetInfo>> list_replica_sets(CallTarget& target, Millis timeout);

}  // namespace headrace::control
