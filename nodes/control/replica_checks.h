// Finds the sets and nodes that an operator names, and refuses what cannot work. Pure functions.
#pragma once

#include "nodes/control/replica_survey.h"

namespace headrace::control {

// Whether `text` is this name, this ID, or at least the first 8 digits of this ID.
bool is_called(const std::string& text, const std::string& name, const NodeId& id);

// Returns a pointer into the survey. Fails with kNotFound, with kUnreachable if a silent node may
// host the set, or with kInvalid if several sets match.
Result<const SurveyedSet*> find_set(const ReplicaSurvey& survey, const std::string& name);
// A host of the set, even if a newer node has the same name. Fails with kNotFound or kInvalid.
Result<ReplicaInfo> find_set_host(const ReplicaSetInfo& set, const std::string& name);
// A running node with a data directory. Fails with kNotFound, kInvalid, kUnreachable or kNoStore.
Result<Member> find_running_store(const ReplicaSurvey& survey, const std::string& name);
// A node that may host the set `set`, which is zero for a new set. May also fail with kInUse.
Result<Member> find_new_host(const ReplicaSurvey& survey, const std::string& name,
                             const NodeId& set);

// Fails with kInvalid.
Result<void> check_new_set(const std::string& name, const std::vector<std::string>& hosts);
// kInUse if a member, a set or one of the `owners` has the name.
Result<void> check_set_name_is_free(const ReplicaSurvey& survey,
                                    const std::vector<OwnerInfo>& owners, const std::string& name);

// kInUse if a host of the existing set is offline, and a new node has the host's name.
Result<void> check_hosts_have_their_disks(const ReplicaSurvey& survey, const SurveyedSet& set);
// A future host has never met a node at one of the endpoints that it joins. `silence` says so.
// A wiped host looks like a new one, so only the silent node can tell whether the set exists.
Error silent_seed_error(const std::string& set, const std::string& silence);

// Whether the host's replica is unusable only because its files are a copy, as after a move to
// another disk. The state of such a host is "damaged".
bool has_copied_replica(const ReplicaInfo& host);
// Whether the set has no primary because of such hosts, although all hosts are online.
bool stops_for_copied_replicas(const ReplicaSetInfo& set);

// Says which hosts are missing from a set without a primary, and what to do.
Error no_primary_error(const ReplicaSetInfo& set);

}  // namespace headrace::control
