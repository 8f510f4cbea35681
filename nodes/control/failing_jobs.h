// Finds the job whose failed attempts hold up a wait for a tag or a workflow, so that the wait can
// name that job's error. Any thread. The functions block, and take an error for "no such job".
#pragma once

#include <optional>

#include "headrace/job.h"
#include "nodes/control/fan_out.h"

namespace headrace::control {

// Returns an unfinished job with a failed attempt, from all owners. `filter` has a tag.
std::optional<JobInfo> find_failing_job(const std::weak_ptr<CallTarget>& target, JobFilter filter,
                                        bool without_tenant = false);
// The same among the jobs of a workflow. Empty at once unless `job` waits for its parts.
std::optional<JobInfo> find_failing_part(const std::weak_ptr<CallTarget>& target,
                                         const JobInfo& job);

// Like timeout_of_wait(), but also names a failing part. A short wait is usually a poll, and causes
// no search.
Error timeout_after(Millis waited, const std::weak_ptr<CallTarget>& target, const JobInfo& job);

}  // namespace headrace::control
