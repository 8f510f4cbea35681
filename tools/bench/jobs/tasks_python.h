// Measures Python tasks: how fast a client enqueues them, and how fast `headrace worker` empties a
// full queue. The measurement is tasks_python.py, which runs as described in python_pair.h.
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "headrace/error.h"
#include "tools/bench/process.h"

namespace headrace::bench {

// The default count beside Celery, which keeps the measurement under a minute.
inline constexpr std::uint32_t kUsualCountBesideCelery = 2'000;

struct TasksOptions {
  std::uint32_t count = 100'000;  // The jobs in the queue when a worker starts.
  std::uint32_t processes = 1;
  std::filesystem::path directory;
  std::string interpreter;  // If empty, usual_interpreter() is used.
  bool traced = false;      // Measures the cost of OpenTelemetry instead.
  bool celery = false;      // Measures tasks and their results beside Celery instead.
};

Result<TasksOptions> checked(TasksOptions options);
// Returns the figures by their names.
Result<nlohmann::json> measure_tasks(const TasksOptions& options, const Progress& progress);
// Returns the seconds from building a workflow with `count` parts to the result of its root.
Result<double> measure_task_workflow(const TasksOptions& options);
// Returns the seconds until `headrace worker` is ready and its warnings, with and without --leaf.
Result<nlohmann::json> measure_worker_start(const TasksOptions& options, const Progress& progress);
nlohmann::json to_json(const TasksOptions& options, nlohmann::json figures);

}  // namespace headrace::bench
