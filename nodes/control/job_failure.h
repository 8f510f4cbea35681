// What whoever wants the result of a job, or a plain list of jobs, is told if there is none.
#pragma once

#include <string>

#include "headrace/error.h"
#include "headrace/job.h"

namespace headrace {

// Of a job that has ended, but did not succeed.
inline Error failure_of(const JobInfo& job) {
  return {Code::kJobFailed, "job " + job.id.hex() + " ended " + std::string(to_string(job.state)) +
                                (job.error.empty() ? "" : ": " + job.error)};
}

// A list can't say that some are missing.
inline Result<std::vector<JobInfo>> whole_list(Result<JobPage> page) {
  if (!page) return fail(page.error());
  if (page->away.empty()) return std::move(page->jobs);
  return fail(Code::kUnreachable,
              "owner " + page->away.front().name +
                  " is offline; use search() to list the jobs of the other owner nodes");
}

}  // namespace headrace
