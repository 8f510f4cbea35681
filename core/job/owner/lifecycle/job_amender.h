// JobAmender: changes jobs that go on waiting. It sets their priority, and ends their delay.
//
// The priority is part of a lane's name, so a job with a new priority moves to another lane. The
// job keeps its place, and with it its position in an order. All jobs of a call change in one turn,
// because moving many jobs between two lanes costs little more than moving one job.
#pragma once

#include <span>

#include "core/call/job_calls.h"
#include "core/job/owner/tables/job_fetcher.h"
#include "core/job/owner/tables/waiting_jobs.h"

namespace headrace::job {

// For waiting jobs whose priority, queue or key may have changed. The caller must write the jobs.
void move_to_new_lanes(Turn& turn, std::span<const JobPtr> jobs, JobStorage& storage,
                       Queues& queues, WaitingJobs& waiting);

class JobAmender final {
 public:
  JobAmender(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, JobFetcher& fetcher,
             WaitingJobs& waiting)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        fetcher_(fetcher),
        waiting_(waiting) {}

  using Amended = std::function<void(ChangedJobs changed, const After& after)>;
  // For a call of the kind kAmend. Calls `done` once, now or in a later turn.
  void amend(Turn& turn, call::ChangeJobs call, Amended done);

 private:
  ChangedJobs amend_all(Turn& turn, const call::ChangeJobs& call,
                        const std::vector<Result<JobPtr>>& jobs);

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
};

}  // namespace headrace::job
