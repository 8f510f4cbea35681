// The troubles between leaves and stores.
#pragma once

#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// Stores that give some leaves no jobs.
std::vector<Trouble> find_unserved_leaves(const Survey& survey, const Criteria& criteria);
// Stores that share leaves with this cluster, but have not joined it. Leaves pass on no gossip.
std::vector<Trouble> find_separate_stores(const Survey& survey, const Criteria& criteria);

}  // namespace headrace::status
