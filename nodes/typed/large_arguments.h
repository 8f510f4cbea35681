// Moves parameters above their limit into the job's payload, as docs/internals/jobs.md describes.
#pragma once

#include "headrace/job.h"

namespace headrace::runtime {

// Parameters that break another limit stay in a form that the add refuses.
void move_large_arguments(JobSpec& spec);

}  // namespace headrace::runtime
