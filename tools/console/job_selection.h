// Changes many jobs in two steps, so that a change reaches only the jobs that a user has confirmed.
// select_jobs() names the jobs, in batches. change_batch() then changes the jobs of one batch.
// The caller holds the batches, so the console stores nothing between the steps.
//
// Any thread. The functions that take a FanOut or a Line block.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/control/bulk_change.h"
#include "nodes/control/fan_out.h"

namespace headrace::console {

struct JobAction {
  std::string_view name;
  // Returns the change for a job, or nothing if the action does not apply to the job.
  std::optional<control::How> (*choose)(const JobInfo& job);
  // The states in which the action can apply.
  std::set<JobState> states;
  // If not empty, a search without a state covers only these states.
  std::set<JobState> usual_states{};
};
Result<JobAction> job_action_named(const std::string& name);  // kInvalid.

// Up to limits::kChangedJobs jobs of one owner node, by JobInfo::number.
struct JobBatch {
  NodeId owner{};
  std::set<std::uint64_t> numbers{};
  // The jobs are parents, which the change of a later batch could start or fail. Not part of text().
  bool precedes_others = false;

  std::string text() const;
  static Result<JobBatch> parse(std::string_view text);  // kInvalid.
};

struct JobSelection {
  std::vector<JobBatch> batches{};
  std::map<JobState, std::uint64_t> states{};
  std::uint64_t parents = 0;  // The jobs whose change extends to other jobs of their workflows.
  bool more = false;          // Further jobs match, beyond limits::kConsoleSelectedJobs.
  // `count` is the number of selected jobs. `refused` counts the IDs that could not be looked up.
  JobTally tally{};
};

// Selects the jobs to which the action applies, among those that match the filter or have the IDs.
Result<JobSelection> select_jobs(control::FanOut nodes, const JobAction& action, JobFilter filter);
JobSelection select_jobs(control::FanOut nodes, const JobAction& action,
                         const std::set<JobId>& ids);

// Changes the jobs of the batch that still match the filter, and to which the action still applies.
// `options` must suit the action. After any error but kOutcomeUnknown, no job has changed.
Result<JobTally> change_batch(const control::Line& ask, const JobAction& action, JobFilter filter,
                              const JobBatch& batch, const control::ChangeOptions& options);

}  // namespace headrace::console
