// The options that make a job, for the commands that add one now or later.
#pragma once

#include <string>

#include "headrace/job.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// All but the payload, from those options of `job add` that the command has; --priority and
// --max-attempts it must have, with their defaults. kInvalid names what is wrong.
Result<JobSpec> read_job(const Options& options, const std::string& topic,
                         const Arguments& parameters);

}  // namespace headrace::cli
