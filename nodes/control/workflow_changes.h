// Extends the stop and the retry of a job to the rest of its workflow. The jobs may be at several
// owners, so the caller drives these changes. Each function blocks, and can safely be repeated.
#pragma once

#include <set>
#include <vector>

#include "nodes/control/owners.h"

namespace headrace::control {

// Whether the job is a root that has finished without success, and has not been retried.
bool is_unsuccessful_root(const JobInfo& job);
// Whether the job is a root that has unfinished parts, or had such parts when it finished.
bool is_root_with_open_parts(const JobInfo& job);
// Whether a tenant has given this root the ID of another job, whose workflow must not be stopped.
bool is_false_root(const Line& ask, const JobInfo& job);

// The jobs to which a kill applies. A job that is already stopping has been reached by another call.
enum class Kills : std::uint8_t { kAll, kUnlessStopping };
// Stops the waiting parents of these workflows, and then their other jobs, until none is left.
Result<void> stop_workflows(const Line& ask, const std::set<JobId>& roots,
                            const StopOptions& options = {}, Kills kills = Kills::kAll);

// Does the work that must precede this change of `jobs`.
// - Before a retry, retries the unsuccessful jobs below `jobs`, each part before its parent. The
//   copies of `jobs` themselves then wait for the copies of their parts.
// - Before a finished root is stopped or erased, stops the rest of its workflow. An interrupted
//   removal can therefore be repeated.
Result<void> prepare_workflows(const Line& ask, How how, const std::vector<const JobInfo*>& jobs,
                               const ChangeOptions& options);

}  // namespace headrace::control
