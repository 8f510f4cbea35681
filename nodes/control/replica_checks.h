// Finds the sets and nodes that an operator names, and refuses what cannot work. Pure functions.
#pragma once

#include "nodes/control/replica_survey.h"

namespace headrace::control {

// Whether `text` is this name, this ID, or at least the first 8 digits of this ID.
bool is_called(const std::string& text, const std::string& name, const NodeId& id);

// kNotFound, or kInvalid if several sets match. The pointer leads into the survey.
Result<const SurveyedSet*> find_set(const ReplicaSurvey& survey, const std::string& name);
// A host of the set, also if a newer node has the same name. kNotFound, kInvalid.
Result<ReplicaInfo> find_set_host(const ReplicaSetInfo& set, const std::string& name);
// A running node with a data directory. kNotFound, kInvalid, kUnreachable, kNoStore.
Result<Member> find_running_store(const ReplicaSurvey& survey, const std::string& name);
// A node that may host the set `set`, which is zero for a new set. Also kInUse.
Result<Member> find_new_host(const ReplicaSurvey& survey, const std::string& name,
                             const NodeId& set);

// kInvalid.
Result<void> check_new_set(const std::string& name, const std::vector<std::string>& hosts);
// kInUse if a member or one of the `owners` has the name.
Result<void> check_set_name_is_free(const ReplicaSurvey& survey,
                                    const std::vector<OwnerInfo>& owners, const std::string& name);

// Says which hosts are missing from a set without a primary, and what to do.
Error no_primary_error(const ReplicaSetInfo& set);

}  // namespace headrace::control
