// The thresholds of the health checks ("troubles") of `headrace status` and `headrace console`.
#pragma once

#include "nodes/daemon/status/status.h"
#include "tools/cli/options.h"

namespace headrace::cli {

void declare_troubles(Options& options);
// Both fail with kInvalid.
Result<status::Criteria> status_criteria(const Options& options);
Result<Millis> status_timeout(const Options& options);

}  // namespace headrace::cli
