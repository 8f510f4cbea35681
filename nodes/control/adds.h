// The blocking adds, on a node or a client. Unlike the public functions, these take a Deadline.
#pragma once

#include <memory>
#include <vector>

#include "headrace/jobs.h"
#include "nodes/control/call_target.h"

namespace headrace::control {

Result<JobHandle> add(const std::shared_ptr<CallTarget>& target, JobSpec spec, Deadline deadline);
Result<std::vector<JobHandle>> add_many(const std::shared_ptr<CallTarget>& target,
                                        std::vector<JobSpec> specs, Deadline deadline);

// The call that adds one job, and a callback that turns its answer into the job's handle.
call::AddJobs add_of_one(NewJob job);
Then<Answer> with_handle(std::weak_ptr<CallTarget> target, Then<JobHandle> done);
// The handles of all jobs of an answer.
std::vector<JobHandle> to_handles(const std::shared_ptr<CallTarget>& target, const Added& added);

}  // namespace headrace::control
