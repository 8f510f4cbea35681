// The state of a whole workflow, as `headrace job show` and the console show it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "nodes/control/fan_out.h"
#include "tools/cli/jobs/job_report.h"
#include "tools/cli/json.h"

namespace headrace::cli {

// Whether the job is the root of a workflow, or a copy of that root, and has parts.
bool is_workflow_root(const JobInfo& job);
std::uint64_t unfinished_parts(const JobParts& parts);
bool waits_for_parts(const JobInfo& job);

struct WorkflowSummary {
  using Counts = std::map<JobState, std::uint64_t>;
  struct TopicCounts {
    std::string topic;  // Empty for the sum of the topics beyond limits::kWorkflowSummaryTopics.
    Counts jobs{};
  };

  // The retained jobs, without those that were retried. The topics are in the order in which the
  // owner nodes list their jobs.
  std::vector<TopicCounts> topics{};
  // The oldest unfinished part that does not itself wait for parts.
  std::optional<JobInfo> oldest{};
  // Why `oldest` has not finished. Without such a part, names the offline owners. May be empty.
  std::string why{};
  std::vector<OwnerInfo> away{};
};

// Lists the workflow's jobs on all owner nodes, which read each of their jobs to answer. Blocks.
// `job` is any job of the workflow.
Result<WorkflowSummary> summarize_workflow(control::FanOut& nodes, const JobInfo& job,
                                           const JobNodeNames& names);

Json state_counts_json(const WorkflowSummary::Counts& counts);
Json workflow_summary_json(const WorkflowSummary& summary);
// Empty if the summary says nothing beyond `root` itself.
std::string workflow_summary_text(const WorkflowSummary& summary, const JobInfo& root);

}  // namespace headrace::cli
