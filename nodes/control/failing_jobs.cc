#include "nodes/control/failing_jobs.h"

#include "headrace/workflow.h"
#include "nodes/control/fan_out_calls.h"
#include "nodes/control/job_failure.h"

namespace headrace::control {
namespace {

constexpr Millis kSearchForFailure{500};
constexpr Millis kLongestPoll{999};

}  // namespace

std::optional<JobInfo> find_failing_job(const std::weak_ptr<CallTarget>& target, JobFilter filter,
                                        bool without_tenant) {
  FanOut nodes(target, kSearchForFailure, FanOut::Timeout::kStrict);
  filter.limit = 1;
  filter.everywhere = true;
  // The attempts of an active job include the present one.
  for (const bool is_active : {false, true}) {
    filter.states = is_active ? std::vector{JobState::kActive}
                              : std::vector{JobState::kQueued, JobState::kDelayed};
    filter.min_attempts = is_active ? 2 : 1;
    auto page = search_jobs(nodes, filter, without_tenant);
    if (!page) break;
    if (!page->jobs.empty() && !page->jobs.front().error.empty())
      return std::move(page->jobs.front());
  }
  return std::nullopt;
}

std::optional<JobInfo> find_failing_part(const std::weak_ptr<CallTarget>& target,
                                         const JobInfo& job) {
  if (job.state != JobState::kDelayed || !job.parts || !job.error.empty()) return std::nullopt;
  return find_failing_job(target, {.tag = workflow_tag(job.workflow.value_or(job.id))});
}

Error timeout_after(Millis waited, const std::weak_ptr<CallTarget>& target, const JobInfo& job) {
  Error error = timeout_of_wait(job);
  if (const auto part = waited > kLongestPoll ? find_failing_part(target, job) : std::nullopt)
    error.message += name_failing_job(*part);
  return error;
}

}  // namespace headrace::control
