#include "tools/bench/jobs/workflows.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <vector>

#include "headrace/limits/workflows.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/jobs/fan_in.h"
#include "tools/bench/jobs/jobs_roles.h"
#include "tools/bench/jobs/tasks_python.h"
#include "tools/bench/other_systems/celery.h"
#include "tools/bench/python_pair.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

// The figures of all rounds, by their names.
using WorkflowSamples = std::map<std::string, std::vector<double>>;

Result<void> sample_native_workflow(const WorkflowsOptions& options, WorkflowSamples& samples) {
  const JobsOptions jobs{.count = options.count,
                         .workers = options.workers,
                         .window = 1'000,
                         .client = true,
                         .directory = options.directory};
  const auto workflow = measure_fan_in(jobs);
  if (!workflow) return fail(workflow.error());
  samples["parts_per_s"].push_back(options.count / workflow->total_s);
  samples["total_s"].push_back(workflow->total_s);
  samples["add_s"].push_back(workflow->add_s);
  samples["longest_pause_ms"].push_back(workflow->pauses.longest_ms);
  samples["slow_iterations"].push_back(static_cast<double>(workflow->pauses.slow_iterations));
  samples["rss_mb"].push_back(workflow->rss_mb);
  return measure_adds_and_runs(jobs, {}).map(
      [&](double rate) { samples["baseline_per_s"].push_back(rate); });
}

Result<void> sample_python_workflow(const WorkflowsOptions& options, WorkflowSamples& samples) {
  const TasksOptions tasks{options.count, options.workers, options.directory, *options.python};
  const auto seconds = measure_task_workflow(tasks);
  if (!seconds) return fail(seconds.error());
  samples["parts_per_s"].push_back(options.count / *seconds);
  samples["total_s"].push_back(*seconds);
  if (!options.celery) return {};
  return measure_celery_chord(tasks).map(
      [&](double chord) { samples["baseline_per_s"].push_back(options.count / chord); });
}

}  // namespace

Result<WorkflowsOptions> checked(WorkflowsOptions options) {
  if (options.celery && !options.python) return fail(Code::kInvalid, "--celery needs --python");
  if (options.python && options.python->empty()) options.python = usual_interpreter();
  for (const auto& good :
       {in_range("count", options.count, 1, limits::kWorkflowJobs - 1),
        in_range("workers", options.workers, 1, kMaxWorkers),
        in_range("rounds", options.rounds, 1, 100), check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<nlohmann::json> measure_workflows(const WorkflowsOptions& options,
                                         const Progress& progress) {
  WorkflowSamples samples;
  const auto sample = options.python ? sample_python_workflow : sample_native_workflow;
  for (std::uint32_t round = 0; round < options.rounds; ++round) {
    if (progress) progress("rounds", static_cast<double>(round) / options.rounds);
    if (const auto taken = sample(options, samples); !taken) return fail(taken.error());
  }
  auto figures = nlohmann::json::object();
  for (const auto& [name, values] : samples) {
    const bool is_worst_case = name == "longest_pause_ms" || name == "slow_iterations";
    figures[name] = is_worst_case ? std::ranges::max(values) : median(values);
  }
  if (samples.contains("baseline_per_s"))
    figures["ratio"] = median(samples["parts_per_s"]) / median(samples["baseline_per_s"]);
  return figures;
}

nlohmann::json to_json(const WorkflowsOptions& options, nlohmann::json figures) {
  figures["count"] = options.count;
  figures["workers"] = options.workers;
  figures["rounds"] = options.rounds;
  if (options.python) figures["python"] = *options.python;
  if (options.celery || !options.python)
    figures["baseline"] = options.celery ? "Celery chord" : "plain jobs";
  return figures;
}

}  // namespace headrace::bench
