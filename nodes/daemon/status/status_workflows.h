// What the workflows of a cluster wait for, and the trouble of a workflow that can never finish.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// The jobs in the owner's queue that wait for their parts. JobFigures counts them as DELAYED.
std::uint64_t waiting_parents_in(const SurveyedNode& owner, const std::string& queue);

WorkflowTotals count_workflows(const Survey& survey);
std::vector<Trouble> find_stuck_workflows(const Survey& survey, const Criteria& criteria);

}  // namespace headrace::status
