// FailureHooks: adds one job for each failure hook of a task, when a job of that task has failed
// permanently. The new jobs share a commit with the failure, so no crash can separate them.
// docs/internals/jobs.md explains the design.
#pragma once

#include "core/job/owner/lifecycle/job_admission.h"

namespace headrace::job {

class FailureHooks final {
 public:
  FailureHooks(JobStorage& storage, Queues& queues, JobAdmission& admission)
      : storage_(storage), queues_(queues), admission_(admission) {}

  // Call this when `failed` has its final state, and before the journal records that state.
  void add_jobs(Turn& turn, const Job& failed);

 private:
  JobStorage& storage_;
  Queues& queues_;
  JobAdmission& admission_;
};

}  // namespace headrace::job
