// The troubles of work that does not move. core/peer/stalls.h decides what a stall is.
#pragma once

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// Appends a trouble for each stall that the troubles in `status` do not explain already, and for
// each store whose disk could not be checked.
void add_stalls(const Survey& survey, const Criteria& criteria, Status& status);

}  // namespace headrace::status
