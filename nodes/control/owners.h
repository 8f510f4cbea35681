// Finds an owner node by the name that a user has given.
#pragma once

#include "nodes/control/call_target.h"

namespace headrace::control {

// Returns the online node with a store that has this name or ID. Blocks. Fails with kNotFound,
// kUnreachable or kInvalid.
Result<NodeId> owner_named(const Line& ask, const std::string& name);

}  // namespace headrace::control
