// Whether an add at a node would succeed now. This is the answer of /readyz.
#pragma once

#include "nodes/control/call_target.h"

namespace headrace::daemon {

// Finds the store to which an add would be forwarded, and has that store prove with a recent sync
// that it can write. Adds no job. The error says why an add would fail or wait. Blocks for up to
// `timeout`. Any thread except the node's loop.
Result<void> check_readiness(const std::shared_ptr<CallTarget>& target, Millis timeout);

}  // namespace headrace::daemon
