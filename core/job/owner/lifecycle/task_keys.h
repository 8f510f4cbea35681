// Gives a job that is added by its topic the ordering key and the unique key of its task.
#pragma once

#include "core/job/owner/lifecycle/add_request.h"

namespace headrace::job {

// Acts once for each add. Notes in AddRequest::keyless why a job cannot get a key that it needs.
void apply_task_keys(AddRequest& add, const TaskTable& tasks);

// The task that declares a key which the job lacks. Null if there is none.
const TaskOptions* task_with_more_keys(const TaskTable& tasks, std::string_view topic,
                                       const JobExtras& extras);

// For a job that was added before `task` was declared. Returns ExtendedState::late_keys, or else
// the reason why a key cannot be filled in.
Result<JobExtras> late_keys_of(const Job& job, const TaskOptions& task);

// A copy of a finished job, with the keys that its task has declared since. Null if there are no
// such keys, or if they cannot be filled in. A workflow is retried as it was.
JobPtr with_late_keys(const Job& finished, const TaskTable& tasks);

}  // namespace headrace::job
