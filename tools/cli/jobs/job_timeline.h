// The life of one job as text, with one line for each step.
#pragma once

#include <string>

#include "headrace/job.h"
#include "tools/cli/jobs/job_report.h"

namespace headrace::cli {

// Returns an empty text for a job that an old release has stored without its deliveries.
std::string job_timeline(const JobInfo& job, const JobNodeNames& names);

}  // namespace headrace::cli
