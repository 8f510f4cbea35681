// Refuses a change of a replica set that would lose work which another choice saves. Pure functions.
//
// Each fails with needs_force(). The code is kUnreachable if a running host has not reported its
// replica, so that a later survey may pass. Otherwise the code is kInvalid.
#pragma once

#include "nodes/control/replica_survey.h"

namespace headrace::control {

// The set itself judges the removal of a host that is online, but not that of an offline host.
Result<void> check_removal(const ReplicaSurvey& survey, const SurveyedSet& set, const NodeId& host);
// Another surviving host may have a better replica than `host`, which must have a view of the set.
Result<void> check_recovery(const ReplicaSurvey& survey, const SurveyedSet& set,
                            const call::ChangeReplicas::Host& host);

}  // namespace headrace::control
