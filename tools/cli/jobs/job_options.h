// The flags for job options, made from the table in core/call/job/job_options.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "headrace/job.h"
#include "tools/cli/options.h"

namespace headrace::cli {

enum class JobFlags : std::uint8_t { kAll, kOfSchedule };

// The names of the flags, without dashes in front.
std::vector<std::string> job_flags(JobFlags which);
void declare_job_flags(Options& options, JobFlags which);

// The job without its payload, from the flags that were given. kInvalid names the wrong flag.
Result<JobSpec> read_job(const Options& options, const std::optional<std::string>& topic,
                         const Arguments& parameters);

}  // namespace headrace::cli
