// The trouble of nodes, leaves and clients that have another protocol version.
#pragma once

#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// One trouble for each program that a member has recently refused.
std::vector<Trouble> find_other_versions(const Survey& survey, const Criteria& criteria);

}  // namespace headrace::status
