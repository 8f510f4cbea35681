// Finds the failed jobs whose work a later job with the same unique key has done, or is doing.
//
// FailedKeys marks such a job only after the success, and 0.6 has stored jobs without marks. So the
// retained jobs are searched too, for each job that has a unique key and no mark.
#pragma once

#include <map>

#include "core/job/owner/tables/job_fetcher.h"

namespace headrace::job {

using RetryRefusals = std::map<std::uint64_t, Error>;  // By the number of the failed job.
using FoundRefusals = std::function<void(Turn& turn, RetryRefusals refusals)>;

// When a job was added. The number alone does not say so, because a transfer gives new numbers.
struct AddOrder {
  explicit AddOrder(const Job& job) : number(job.number), added(job.added) {}
  bool precedes(const AddOrder& other) const {
    return number <= other.number && added <= other.added;
  }

  std::uint64_t number;
  WallTime added;
};

// Whether the job has finished without success, and no other job is known to have taken over.
bool is_open_work(const Job& job);

// These refuse the retry of a job because of another job with its unique key.
Error key_is_held(const Job& job, const JobId& holder);
Error work_is_done(const JobId& job, const JobId& success);

// Calls `done` once, now or in a later turn. A failed search refuses the jobs that needed it.
void find_later_successes(Turn& turn, JobStorage& storage, JobFetcher& fetcher,
                          std::vector<std::uint64_t> numbers, FoundRefusals done);

}  // namespace headrace::job
