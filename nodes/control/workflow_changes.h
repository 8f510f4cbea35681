// Extends the stop and the retry of a job to the rest of its workflow. The jobs may be at several
// owners, so the caller drives these changes. Each function blocks, and can safely be repeated.
#pragma once

#include <set>
#include <vector>

#include "nodes/control/call_target.h"

namespace headrace::control {

// Whether the job is a root that has unfinished parts, or had such parts when it finished.
bool is_root_with_open_parts(const JobInfo& job);

// Stops the waiting parents of these workflows, and then their other jobs, until none is left.
Result<void> stop_workflows(const Line& ask, const std::set<JobId>& roots,
                            const StopOptions& options = {});

// Retries the unsuccessful jobs below these jobs, each part before its parent. Afterwards the
// copies of `jobs` themselves wait for the copies of their parts.
Result<void> retry_parts(const Line& ask, const std::vector<const JobInfo*>& jobs);

}  // namespace headrace::control
