// Whether an add at this node would succeed now, as far as the node knows without its disk.
#pragma once

#include "core/call/progress_report.h"
#include "core/engine/store_parts.h"

namespace headrace::progress {

// Fills in `refusal` and `owner`. `store` is null for a node without one. The Peer's thread.
void report_readiness(const NodeContext& node, CallRouter& router, const StoreParts* store,
                      call::ProgressReport& report);

}  // namespace headrace::progress
