// The value types of workflows. See docs/guides/workflows.md and docs/reference/workflows.md.
//
// A workflow is a tree of jobs. A parent waits for its parts, without a slot or a thread. The root
// finishes last, and its ID names the workflow.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/job.h"

namespace headrace {

// What happens to a parent when all its parts have finished, and one of them has not succeeded.
enum class OnFailure : std::uint8_t {
  kFail = 0,  // The parent becomes ERROR without running.
  kRun = 1,   // The parent runs, and sees the state and the error of each part.
  kStop = 2,  // Like kFail, but the first unsuccessful part stops the others, with their parts.
};

// A job with the parts that it waits for. At most 120,000 jobs, 1,000 levels and 32 MiB
// (limits::kWorkflowJobs, kWorkflowLevels, kTransactionBytes). Only the root may have an `id` or a
// `unique` key, and no job may have Level::kMemory.
struct Workflow {
  JobSpec job{};
  std::vector<Workflow> parts{};  // Without parts, the job starts at once.
  OnFailure on_failure = OnFailure::kFail;
  // A job that runs once if `job` does not succeed. Its only part is `job`.
  std::optional<JobSpec> on_error{};
  // These hold back `job` and all jobs below it, except error handlers. Set only one of them. A job
  // whose own start is later keeps that start.
  Millis delay{};
  std::optional<WallTime> not_before{};
};

// The outcome of one part, as its parent keeps it.
struct JobPart {
  std::size_t index = 0;  // The position in Workflow::parts.
  JobId id{};
  JobState state = JobState::kSucceeded;  // Always a final state.
  Value result{};                         // Nil unless the part has succeeded.
  std::string error{};                    // Empty if the part has succeeded.
  WallTime finished{};
  std::optional<JobId> retried_as{};  // A copy of the part, which has not finished yet.
};

// Some outcomes of a parent's parts, by ascending index. Unfinished parts are left out.
struct PartPage {
  std::vector<JobPart> parts{};
  std::size_t total = 0;              // The number of parts that the parent has.
  std::optional<std::size_t> next{};  // The index at which the next page begins. Unset at the end.
};

// The jobs of a whole workflow, from JobControl::workflow_counts().
struct WorkflowCounts {
  std::map<JobState, std::uint64_t> by_state{};  // Has every state.
  std::vector<OwnerInfo> away{};                 // Owners that may have further jobs.
};

inline constexpr std::string_view kWorkflowTag = "workflow:";
// The tag by which JobFilter::tag selects all jobs of the workflow with this root.
inline std::string workflow_tag(const JobId& root) {
  return std::string(kWorkflowTag) + root.hex();
}

}  // namespace headrace
