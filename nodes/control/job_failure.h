// The errors for a caller that cannot get a job's result, or a complete list of jobs.
#pragma once

#include <string>

#include "headrace/error.h"
#include "headrace/job.h"

namespace headrace {

// For a job that has finished without success.
inline Error failure_of(const JobInfo& job) {
  return {Code::kJobFailed, "job " + job.id.hex() + " ended " + std::string(to_string(job.state)) +
                                (job.error.empty() ? "" : ": " + job.error)};
}

// Returns the result of a finished job, or kJobFailed.
inline Result<Value> result_or_failure(Result<JobInfo> info) {
  if (!info) return fail(info.error());
  if (info->state == JobState::kSucceeded) return std::move(info->result).value_or(Value{});
  return fail(failure_of(*info));
}

// For a job that is unfinished at the end of a wait.
inline Error timeout_of_wait(const JobInfo& job) {
  return {Code::kTimeout, "job " + job.id.hex() + " did not finish in time and is still " +
                              std::string(to_string(job.state)) +
                              (job.why.empty() ? "" : "; " + job.why)};
}

// Fails if an owner is missing from the page, because a plain list cannot show that.
inline Result<std::vector<JobInfo>> whole_list(Result<JobPage> page) {
  if (!page) return fail(page.error());
  if (page->away.empty()) return std::move(page->jobs);
  return fail(Code::kUnreachable,
              "owner " + page->away.front().name +
                  " is offline; use search() to list the jobs of the other owner nodes");
}

}  // namespace headrace
