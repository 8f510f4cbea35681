// Stops the jobs of workflows one by one, because owners of release 0.4 store no stops. Each
// function blocks, and can safely be repeated.
#pragma once

#include <set>

#include "core/control/job_change.h"
#include "core/control/owner_search.h"

namespace headrace::control {

// The jobs to which a kill applies. A job that is already stopping has been reached by another call.
enum class Kills : std::uint8_t { kAll, kUnlessStopping };
// Stops the waiting parents of these workflows, and then their other jobs, until none is left.
Result<void> sweep_workflows(CallChannel& ask, const std::set<JobId>& roots,
                             const StopOptions& options, Kills kills);
// The same for workflows whose roots have finished, and most of which have no job left.
Result<void> sweep_open_workflows(CallChannel& ask, std::set<JobId> roots,
                                  const StopOptions& options, Kills kills);

}  // namespace headrace::control
