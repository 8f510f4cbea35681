// The troubles of stores that give some leaves no jobs.
#pragma once

#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

std::vector<Trouble> find_unserved_leaves(const Survey& survey, const Criteria& criteria);

}  // namespace headrace::status
