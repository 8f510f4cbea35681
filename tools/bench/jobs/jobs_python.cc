#include "tools/bench/jobs/jobs_python.h"

#include <nlohmann/json.hpp>

#include "tools/bench/jobs_python_program.h"
#include "tools/bench/python_pair.h"
#include "tools/bench/scratch.h"

namespace headrace::bench {

Result<PythonJobsOptions> checked(const PythonJobsOptions& options) {
  return checked(options.jobs).map([&](const JobsOptions& good) {
    return PythonJobsOptions{
        good, options.interpreter.empty() ? usual_interpreter() : options.interpreter};
  });
}

Result<PythonJobsResult> measure_python_jobs(const PythonJobsOptions& options,
                                             const Progress& progress) {
  const JobsOptions& jobs = options.jobs;
  const auto scratch = Scratch::make(jobs.directory);
  if (!scratch) return fail(scratch.error());
  const PythonPair pair{
      options.interpreter,
      jobs_python::kProgram,
      {"owner", "worker"},
      {std::to_string(jobs.size), std::to_string(jobs.count), std::to_string(jobs.parallel),
       std::string(to_string(jobs.level)), (*scratch)->file("owner")},
      jobs.pin,
      "running",
      jobs.count};
  return run_pair(pair, progress).map([](const nlohmann::json& report) {
    return PythonJobsResult{report.at("runs_per_s"), report.at("worker_ns"), report.at("repeated")};
  });
}

nlohmann::json to_json(const PythonJobsOptions& options, const PythonJobsResult& result) {
  return {{"size", options.jobs.size},         {"count", options.jobs.count},
          {"parallel", options.jobs.parallel}, {"level", to_string(options.jobs.level)},
          {"pin", options.jobs.pin},           {"python", options.interpreter},
          {"runs_per_s", result.runs_per_s},   {"worker_ns", result.worker_ns},
          {"repeated", result.repeated}};
}

}  // namespace headrace::bench
