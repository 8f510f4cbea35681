// PageChanger: sends the calls that change pages of jobs, and keeps what remains to be done afterwards.
#pragma once

#include "core/control/workflow_changes.h"

namespace headrace::control {

// Sends `call` together with its options. Fails if the owner has ignored the options.
Result<ChangedJobs> ask_change(CallChannel& ask, call::ChangeJobs call,
                               const ChangeOptions& options);

class PageChanger final {
 public:
  // The arguments must outlive the changer.
  PageChanger(CallChannel& ask, const ChangeOptions& options) : ask_(ask), options_(options) {}

  // Changes up to limits::kChangedJobs jobs of one owner, except that the retries of parts wait.
  Result<void> change(const std::vector<Choice>& page, JobTally& tally);
  // Call this after the last page, because any page may have a root whose retry is refused.
  Result<void> retry_parts(JobTally& tally);
  WorkflowStops& stops() { return stops_; }

  // Whether an owner has refused jobs that are on their way to another owner, since the last call.
  bool take_moving_jobs() { return std::exchange(has_moving_jobs_, false); }

 private:
  using Jobs = std::vector<const JobInfo*>;

  Result<void> change_alike(How how, Jobs& jobs, JobTally& tally);
  Result<void> stop_before_erasing(Jobs& jobs, JobTally& tally);
  Result<ChangedJobs> retry_all_but_parts(const Jobs& jobs, const NodeId& owner);

  CallChannel& ask_;
  const ChangeOptions& options_;
  WorkflowStops stops_{ask_, options_};
  bool has_moving_jobs_ = false;
  std::set<JobId> refused_retries_;
  std::vector<std::pair<NodeId, std::vector<JobToRetry>>> parts_to_retry_;
};

}  // namespace headrace::control
