// Measures a workflow whose root waits for many parts, in turns with a baseline.
//
// In C++, the baseline is the same number of plain jobs, which a client adds while they run. In
// Python, the parts are typed tasks, and the baseline is a Celery chord.
//
// Blocks, and leaves nothing in `directory`. Call from a process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "tools/bench/process.h"

namespace headrace::bench {

struct WorkflowsOptions {
  std::uint32_t count = 100'000;  // The parts.
  std::uint32_t workers = 2;      // Processes, each of which runs one job at a time.
  std::uint32_t rounds = 3;
  std::filesystem::path directory{"/var/tmp"};
  std::optional<std::string> python{};  // The interpreter, or empty for usual_interpreter().
  bool celery = false;                  // Only with `python`.
};

Result<WorkflowsOptions> checked(WorkflowsOptions options);
// Returns the figures by their names.
Result<nlohmann::json> measure_workflows(const WorkflowsOptions& options, const Progress& progress);
nlohmann::json to_json(const WorkflowsOptions& options, nlohmann::json figures);

}  // namespace headrace::bench
