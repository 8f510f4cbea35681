// JobRetrier: checks whether a finished job can be retried, and adds the job's copy.
#pragma once

#include "core/job/owner/lifecycle/job_admission.h"

namespace headrace::job {

class JobRetrier final {
 public:
  JobRetrier(JobStorage& storage, Queues& queues, JobFetcher& fetcher, JobAdmission& admission)
      : storage_(storage), queues_(queues), fetcher_(fetcher), admission_(admission) {}

  // Adds its findings to `result`. `room` and `run` are as in call::RetryStep.
  Result<void> check(const Now& now, const Job& job, std::uint64_t room, ChangedJobs& result);
  Result<void> retry(Turn& turn, const JobPtr& job, const AddedBy& by, std::uint64_t run = 0);

 private:
  bool is_key_taken(const Job& job);
  bool may_take_key(const Job& job, bool holds_key);
  Result<NewJob> copy_of(const Now& now, const Job& stored);
  WorkflowStep step_of_copy(const Now& now, const Job& job);

  JobStorage& storage_;
  Queues& queues_;
  JobFetcher& fetcher_;
  JobAdmission& admission_;
};

}  // namespace headrace::job
