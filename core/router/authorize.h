// The rules that decide who may make which call, and who may see which job.
#pragma once

#include <functional>

#include "core/call/calls.h"
#include "core/context/peer_config.h"
#include "core/router/caller.h"

namespace headrace {

// Returns true if the ID lies in the range from which some node takes the IDs of its jobs.
using IsReservedId = std::function<bool(const JobId&)>;

// Checks the call's action against the kind of the caller. If the caller has a verified identity,
// first checks the action and the contents of the call against the identity's role and topics.
// `node` is the node that received the call.
Result<void> authorize(const Caller& caller, const call::Any& call, const PeerConfig& node,
                       const IsReservedId& is_reserved = {});

// Checks the job that answers a call, because a job's ID does not show the topic. The error tells
// nothing about the job.
Result<void> authorize_job(const Caller& caller, const JobInfo& job);

// False if none of the calls that the identity may make has a payload.
bool may_send_payloads(const IdentityPtr& identity);

}  // namespace headrace
