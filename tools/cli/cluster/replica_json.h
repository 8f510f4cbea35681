// The JSON form of a replica set, which the commands share with the status.
#pragma once

#include "nodes/daemon/status/replica_json.h"

namespace headrace::cli {

using daemon::replica_set_json;

}  // namespace headrace::cli
