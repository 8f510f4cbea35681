// The advice for durable events whose receiver is offline and may have been replaced.
#pragma once

#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// `holder` has the stream `stalled`. Empty unless an online node has a registration with the same
// name and topic.
std::vector<Remedy> suggest_forward(const Survey& survey, const SurveyedNode& holder,
                                    const DestinationInfo& stalled);

}  // namespace headrace::status
