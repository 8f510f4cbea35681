// What a caller does to jobs: stop, remove, retry or amend them.
#pragma once

#include <functional>
#include <optional>
#include <variant>

#include "core/call/calls.h"

namespace headrace::control {

using How = call::ChangeJobs::How;
using ChangeOptions = std::variant<StopOptions, JobChange>;
// Returns the change for a job, or nothing to leave the job as it is.
using Choose = std::function<std::optional<How>(const JobInfo& job)>;

// A job and its change. The job must outlive the choice.
struct Choice {
  const JobInfo* job;
  How how;

  bool ends_job() const { return how < How::kErase && !is_terminal(job->state); }
};

inline std::vector<Choice> choices_among(const std::vector<JobInfo>& jobs, const Choose& choose) {
  std::vector<Choice> choices;
  for (const JobInfo& job : jobs) {
    if (const auto how = choose(job)) choices.push_back({&job, *how});
  }
  return choices;
}

}  // namespace headrace::control
