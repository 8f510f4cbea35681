#include "tools/bench/jobs/tasks_python.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "tools/bench/command/in_range.h"
#include "tools/bench/python_pair.h"
#include "tools/bench/scratch.h"
#include "tools/bench/tasks_python_program.h"

namespace headrace::bench {
namespace {

Result<nlohmann::json> run_task_program(const char* role, const TasksOptions& options,
                                        const Progress& progress) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const PythonPair pair{.interpreter = options.interpreter,
                        .program = tasks_python::kProgram,
                        .roles = {"owner", role},
                        .arguments = {std::to_string(options.count),
                                      std::to_string(options.processes), (*scratch)->file("")},
                        .pin = false,
                        .what = "tasks",
                        .count = 1};  // The program reports its progress as a fraction.
  return run_pair(pair, progress);
}

}  // namespace

Result<TasksOptions> checked(TasksOptions options) {
  if (options.celery && options.traced)
    return fail(Code::kInvalid, "--celery and --traced are separate measurements; pass only one");
  if (options.interpreter.empty()) options.interpreter = usual_interpreter();
  return in_range("count", options.count, 1, 1'000'000)
      .and_then([&] { return in_range("processes", options.processes, 1, 64); })
      .and_then([&] { return check_directory(options.directory); })
      .map([&] { return options; });
}

Result<nlohmann::json> measure_tasks(const TasksOptions& options, const Progress& progress) {
  if (options.celery) return run_task_program("celery", options, progress);
  return run_task_program(options.traced ? "traced" : "producer", options, progress);
}

Result<double> measure_task_workflow(const TasksOptions& options) {
  return run_task_program("workflow", options, {}).map([](const nlohmann::json& figures) {
    return figures.at("seconds").get<double>();
  });
}

Result<nlohmann::json> measure_worker_start(const TasksOptions& options, const Progress& progress) {
  return run_task_program("start", options, progress);
}

nlohmann::json to_json(const TasksOptions& options, nlohmann::json figures) {
  figures["count"] = options.count;
  figures["processes"] = options.processes;
  figures["python"] = options.interpreter;
  return figures;
}

}  // namespace headrace::bench
