// Measures the jobs per second that one Python process runs with an empty handler. The jobs are
// added beforehand, and the time runs from the first start to the last outcome.
#pragma once

#include "tools/bench/jobs/jobs.h"

namespace headrace::bench {

struct PythonJobsOptions {
  JobsOptions jobs{};  // Only size, count, level, parallel, directory and pin are used.
  std::string interpreter{};
};

struct PythonJobsResult {
  double runs_per_s = 0;
  double worker_ns = 0;  // CPU time for each job.
  std::uint64_t repeated = 0;
};

Result<PythonJobsOptions> checked(const PythonJobsOptions& options);
Result<PythonJobsResult> measure_python_jobs(const PythonJobsOptions& options,
                                             const Progress& progress);
nlohmann::json to_json(const PythonJobsOptions& options, const PythonJobsResult& result);

}  // namespace headrace::bench
