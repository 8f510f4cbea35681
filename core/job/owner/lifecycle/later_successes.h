// Finds the failed jobs whose work a later job with the same unique key has done, or is doing.
//
// A failure releases the key, and a success leaves no trace of it, so the retained jobs are searched.
// Only jobs that have a unique key cause a search.
#pragma once

#include <map>

#include "core/job/owner/tables/job_fetcher.h"

namespace headrace::job {

using RetryRefusals = std::map<std::uint64_t, Error>;  // By the number of the failed job.
using FoundRefusals = std::function<void(Turn& turn, RetryRefusals refusals)>;

// Refuses the retry of `job` because another job has its unique key.
Error key_is_held(const Job& job, const JobId& holder);

// Calls `done` once, now or in a later turn. A failed search refuses the jobs that needed it.
void find_later_successes(Turn& turn, JobStorage& storage, JobFetcher& fetcher,
                          std::vector<std::uint64_t> numbers, FoundRefusals done);

}  // namespace headrace::job
