// Turns one JSON object of the input of `headrace job add` into a job. All functions are pure.
#pragma once

#include <cstddef>

#include "headrace/job.h"
#include "tools/cli/jobs/json_records.h"

namespace headrace::cli {

// `depth` limits the nesting of the object. The message of an error does not name the line.
Result<ParamSet> object_of_line(const JsonRecord& record, std::size_t depth);
// Reads an object that describes a whole job. `job` has the defaults.
Result<JobSpec> job_of_object(const ParamSet& object, JobSpec job);
// Reads a line of --lines, which holds only parameters unless it has the key "params" or `job` has
// no topic.
Result<JobSpec> job_of_line(const JsonRecord& record, JobSpec job);

}  // namespace headrace::cli
