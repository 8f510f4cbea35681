// Gives a job that is added by its topic the ordering key and the unique key of its task.
#pragma once

#include "core/job/owner/lifecycle/add_request.h"

namespace headrace::job {

// Acts once for each add. Notes in AddRequest::keyless why a job cannot get a key that it needs.
void apply_task_keys(AddRequest& add, const TaskTable& tasks);

}  // namespace headrace::job
