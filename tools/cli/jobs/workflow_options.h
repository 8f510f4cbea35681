// The options with which `headrace job add` adds a workflow.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "headrace/workflow.h"
#include "tools/cli/options.h"

namespace headrace::cli {

void declare_workflow_options(Options& options);
bool describes_workflow(const Options& options);

// What the command line itself says about a workflow.
struct WorkflowOptions {
  JobSpec defaults{};                       // For every job.
  JobSpec root{};                           // Holds the options that apply only to the root.
  std::vector<JobSpec> then{};              // Each job waits for the one before it.
  OnFailure on_failure = OnFailure::kFail;  // Of the first job in `then`.
  std::optional<JobSpec> on_error{};
  std::string lines{}, tree{};  // The files of --lines and --workflow. At most one is set.
};
// `job` has the command's topic, contents and job options. An error is a fault of usage.
Result<WorkflowOptions> read_workflow_options(const Options& options, const JobSpec& job);

}  // namespace headrace::cli
