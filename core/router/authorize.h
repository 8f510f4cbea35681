// The rules that decide who may make which call, and who may see which job.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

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

// --- What the role worker needs besides.

// Checks one topic or pattern of a consumer.
Result<void> authorize_consumer(const CallerIdentity& identity, std::string_view pattern);

// Checks the encoded jobs and events that a handler adds with its success. Returns the IDs that the
// handler has given to its jobs. The caller must look these IDs up.
Result<std::vector<JobId>> authorize_outputs(const CallerIdentity& identity, BytesView outputs,
                                             const ClusterFacts& facts);

// Whether the identity's topics cover both the name of a schedule and its job or event.
bool may_see_schedule(const CallerIdentity& identity, std::string_view name,
                      const ScheduleDefinition& definition);
// Checks the stored schedule that a call would change, because the call shows only its name.
Result<void> authorize_schedule_change(const CallerIdentity& identity, std::string_view name,
                                       const ScheduleDefinition& definition, DeclaredBy declarer);

// Whether the identity may read and change this setting.
bool may_use_setting(const CallerIdentity& identity, std::string_view name);

// The refusal of something that the identity's role or topics do not allow. `deed` completes the
// sentence "It may not ...".
tl::unexpected<Error> role_refusal(const CallerIdentity& identity, const std::string& deed);

// False if none of the calls that the identity may make has a payload.
bool may_send_payloads(const IdentityPtr& identity);

}  // namespace headrace
