// The one function that decides who may make which call.
#pragma once

#include "core/call/calls.h"
#include "core/context/peer_config.h"
#include "core/router/caller.h"

namespace headrace {

// Checks the call's action against the kind of the caller. If the caller has a verified identity,
// also checks the action and the topics against that. `node` is the node that received the call.
Result<void> authorize(const Caller& caller, const call::Any& call, const PeerConfig& node);

}  // namespace headrace
