// Chooses the host from which a set without a quorum is recovered. A pure function.
#pragma once

#include <string>
#include <vector>

#include "nodes/control/replica_survey.h"

namespace headrace::control {

struct RecoveryPlan {
  call::ChangeReplicas::Host host{};
  std::vector<std::string> warnings{};  // Which host was chosen, and what may be lost.
};

// `name` is the operator's choice. If it is empty, the survivor with the most recent log is chosen.
// Fails with kNotFound, kInvalid or kUnreachable.
Result<RecoveryPlan> plan_recovery(const ReplicaSurvey& survey, const SurveyedSet& set,
                                   const std::string& name);

}  // namespace headrace::control
