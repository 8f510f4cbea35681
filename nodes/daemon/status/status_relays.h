// Finds the database relays of an older release that have marked rows as DEAD.
#pragma once

#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

std::vector<Trouble> find_outdated_relays(const Survey& survey, const Criteria& criteria);

}  // namespace headrace::status
