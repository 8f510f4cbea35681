// In a cluster with a replica set, finds the work that depends on a single disk.
#pragma once

#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// A cluster queue whose home is no set is a warning, because a set passes the jobs that it has
// acknowledged on to that home. Each other finding is a note, with the severity kOk.
std::vector<Trouble> find_single_disk_work(const Survey& survey, const Criteria& criteria);

}  // namespace headrace::status
