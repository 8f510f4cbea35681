// The trouble of nodes, leaves and clients that have another protocol version.
#pragma once

#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// Why a member has refused the node `id`. Empty if no member has.
std::string version_conflict_of(const Survey& survey, const NodeId& id);

// One trouble for each program that a member has recently refused.
std::vector<Trouble> find_other_versions(const Survey& survey, const Criteria& criteria);

}  // namespace headrace::status
