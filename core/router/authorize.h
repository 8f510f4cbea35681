// The rules that decide who may make which call, and who may see which job.
#pragma once

#include <functional>

#include "core/call/calls.h"
#include "core/context/peer_config.h"
#include "core/queue/queue_table.h"
#include "core/router/caller.h"

namespace headrace {

// What the checking node knows about the cluster. A member that is not set refuses nothing.
struct ClusterFacts {
  // Whether the ID lies in the range from which some node takes the IDs of its jobs.
  std::function<bool(const JobId&)> is_of_node{};
  // Whether a schedule would give this ID to the job or event of some time.
  std::function<bool(const JobId&)> is_of_schedule{};
  const job::QueueTable* queues = nullptr;
};

// Checks the call's action against the kind of the caller. If the caller has a verified identity,
// first checks the action and the contents of the call against the identity's role and topics.
// `node` is the node that received the call.
Result<void> authorize(const Caller& caller, const call::Any& call, const PeerConfig& node,
                       const ClusterFacts& facts = {});

// Checks the job that answers a call, because a job's ID does not show the topic. The error tells
// nothing about the job.
Result<void> authorize_job(const Caller& caller, const JobInfo& job);

// False if none of the calls that the identity may make has a payload.
bool may_send_payloads(const IdentityPtr& identity);

}  // namespace headrace
