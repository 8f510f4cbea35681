// A caller waits for a job in repeated calls ("rounds"), so that the wait survives a restart of the
// owner node and a failure of the store.
#pragma once

#include "core/call/answers.h"
#include "core/call/wait_rounds.h"
#include "headrace/error.h"
#include "headrace/job.h"
#include "headrace/time.h"

namespace headrace::runtime {

// Extracts the JobInfo from the answer to a call about one job.
Result<JobInfo> to_info(Result<Answer> answer);

}  // namespace headrace::runtime
