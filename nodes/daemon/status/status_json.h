// The status of a cluster as JSON. docs/reference/status.md describes the keys.
#pragma once

#include "nodes/daemon/event_json.h"
#include "nodes/daemon/status/status.h"

namespace headrace::status {

daemon::Json status_json(const Status& status);

}  // namespace headrace::status
