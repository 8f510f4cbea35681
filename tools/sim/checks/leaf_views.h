// The check kLeafViews: what leaves and other nodes know about each other after the faults.
//
// A store and a leaf each list the other as alive while that one runs, in its present incarnation,
// and not as alive or suspect once it has stopped. No other node lists a leaf, and a leaf lists no
// other node.
#pragma once

#include <memory>
#include <vector>

#include "tools/sim/machine/machine.h"

namespace headrace::sim {

// Runs the world until the rule holds. Returns false if that takes too long, which breaks the check.
bool await_leaf_views(const Surroundings& world,
                      const std::vector<std::unique_ptr<Machine>>& machines);

}  // namespace headrace::sim
