// The checks that a scenario must evaluate. Without an evaluation, a check would hold by silence.
#pragma once

#include <vector>

#include "tools/sim/scenario.h"

namespace headrace::sim {

// A single seed may lack the situation that a check needs, such as a stop that meets a running job.
inline constexpr std::uint64_t kSeedsForAllChecks = 10;

// The required checks whose counts are zero. The counts come from kSeedsForAllChecks or more runs.
std::vector<Check> silent_checks(const Scenario& scenario, const Evaluations& counts);

}  // namespace headrace::sim
