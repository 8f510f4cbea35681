// Describes what the parents of this owner wait for, and reads the outcomes of their parts.
#pragma once

#include <functional>

#include "core/call/workflow/calls.h"
#include "core/job/owner/tables/job_storage.h"

namespace headrace::job {

// Completes JobInfo::parts, `progress` and `why` for a parent that waits. Other jobs stay unchanged.
void explain_parts(const WorkflowTable& table, JobInfo& info);

// Calls `done` once, now or in a later turn, with an encoded page. Fails with kNotFound or kStore.
void read_parts(Turn& turn, const WorkflowTable& table, const call::ReadParts& call,
                std::function<void(Turn& turn, Result<Bytes> page)> done);

}  // namespace headrace::job
