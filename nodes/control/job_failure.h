// The errors for a caller that cannot get a job's result, or a complete list of jobs.
#pragma once

#include <string>

#include "core/base/utf8.h"
#include "core/base/words.h"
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

// For an unfinished job, for example "DELAYED after attempt 2 of 10; the last error was: ...".
inline std::string describe_unfinished(const JobInfo& job) {
  constexpr std::size_t kErrorBytes = 500;
  std::string text(to_string(job.state));
  if (job.attempt > 0) {
    text += (job.state == JobState::kActive ? " in attempt " : " after attempt ") +
            std::to_string(job.attempt) +
            (job.max_attempts == kUnlimited ? "" : " of " + std::to_string(job.max_attempts));
  }
  if (!job.why.empty()) text += "; " + job.why;
  if (job.error.empty()) return text;
  return text + "; the last error was: " + printable(fit_text(job.error, kErrorBytes));
}

// The end of a message about a wait that `job` holds up.
inline std::string name_failing_job(const JobInfo& job) {
  return "; job " + job.id.hex() + " (" + job.topic + ") is still " + describe_unfinished(job);
}

// For a job that is unfinished at the end of a wait.
inline Error timeout_of_wait(const JobInfo& job) {
  return {Code::kTimeout, "job " + job.id.hex() + " did not finish in time and is still " +
                              describe_unfinished(job)};
}

// Fails if an owner is missing from the page, because a plain list cannot show that.
inline Result<std::vector<JobInfo>> whole_list(Result<JobPage> page) {
  if (!page) return fail(page.error());
  if (page->away.empty()) return std::move(page->jobs);
  return fail(Code::kUnreachable,
              "store " + page->away.front().name +
                  " is offline; use search() to list the jobs of the other stores");
}

}  // namespace headrace
