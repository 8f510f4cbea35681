// Jobs a second that one Python process runs with a handler that does nothing: from the first start
// of what was added before to the last outcome.
#pragma once

#include "tools/bench/jobs/jobs.h"

namespace headrace::bench {

struct PythonJobsOptions {
  JobsOptions jobs{};  // size, count, level, parallel, directory and pin
  std::string interpreter{};
};

struct PythonJobsResult {
  double runs_per_s = 0;
  double worker_ns = 0;  // of CPU, a job
  std::uint64_t repeated = 0;
};

Result<PythonJobsOptions> checked(const PythonJobsOptions& options);
Result<PythonJobsResult> measure_python_jobs(const PythonJobsOptions& options,
                                             const Progress& progress);
nlohmann::json to_json(const PythonJobsOptions& options, const PythonJobsResult& result);

}  // namespace headrace::bench
