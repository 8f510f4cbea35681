// Builds the workflow that `headrace job add` adds, from its options and its input file.
#pragma once

#include <cstdint>

#include "tools/cli/jobs/workflow_options.h"

namespace headrace::cli {

struct BuiltWorkflow {
  Workflow workflow{};
  std::uint64_t jobs = 0;  // Without error handlers.
};
// Reads the whole input. The message of an error names the line at fault.
Result<BuiltWorkflow> build_workflow(WorkflowOptions options);

}  // namespace headrace::cli
