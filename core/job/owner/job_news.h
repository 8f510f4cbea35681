// The parameters of a notification about a job.
#pragma once

#include "core/job_store/info.h"

namespace headrace::job {

// An encoded ParamSet.
Bytes news_of(const Job& job, const ViewContext& from);

}  // namespace headrace::job
