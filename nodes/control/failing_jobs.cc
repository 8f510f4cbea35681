#include "nodes/control/failing_jobs.h"

#include <algorithm>
#include <utility>

#include "nodes/control/fan_out_calls.h"
#include "nodes/control/job_failure.h"
#include "nodes/threads/clock.h"

namespace headrace::control {
namespace {

constexpr Millis kSearchForFailure{1'000};
constexpr Millis kLongestPoll{999};
constexpr Millis kFirstLook{3'000};  // LOOK_EVERY in bindings/python/headrace/_failing_jobs.py
// A look at a workflow makes the stores read all of its jobs.
constexpr Millis kLongestPauseForJob{30'000}, kLongestPauseForWorkflow{600'000};
constexpr unsigned kWarningsInMinute = 5;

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
  FanOut ask(target, kSearchForFailure, FanOut::Timeout::kStrict);
  const auto body = ask.ask_and_wait(call::CountWorkflow{job.owner, job.number});
  call::CountWorkflow::Reply reply;
  if (!body || !call::from_bytes(*body, reply) || reply.failing.empty()) return std::nullopt;
  auto part = ask.ask_and_wait(call::GetJob{reply.failing.front(), 0});
  if (!part || part->error.empty() || is_terminal(part->state)) return std::nullopt;
  return std::move(*part);
}

Error timeout_after(Millis waited, const std::weak_ptr<CallTarget>& target, const JobInfo& job) {
  Error error = timeout_of_wait(job);
  if (const auto part = waited > kLongestPoll ? find_failing_part(target, job) : std::nullopt)
    error.message += name_failing_job(*part);
  return error;
}

void warn_of_failure(CallTarget& target, const JobInfo& job) {
  auto& [ends_at, count] = target.failure_warnings;
  const MonoTime now = runtime::mono_now();
  if (MonoTime end = ends_at;
      now >= end && ends_at.compare_exchange_strong(end, now + std::chrono::minutes{1}))
    count = 0;
  const unsigned number = ++count;
  if (number > kWarningsInMinute) return;
  target.warn(
      LogCode::warning("job.wait_for_retry"),
      "still waiting for job " + job.id.hex() + " (" + job.topic + "), which is " +
          describe_unfinished(job) +
          (number == kWarningsInMinute ? "; further such jobs are not logged for up to a minute"
                                       : ""));
}

FailureWatch::FailureWatch(std::weak_ptr<CallTarget> target, bool has_timeout)
    : target_(std::move(target)),
      began_(runtime::mono_now()),
      look_at_(has_timeout ? kNever : began_ + kFirstLook) {}

void FailureWatch::look(const Result<JobInfo>& job) {
  const bool is_open = job && !is_terminal(job->state);
  std::optional<JobInfo> failing;
  if (is_open) failing = job->error.empty() ? find_failing_part(target_, *job) : *job;
  if (const auto target = target_.lock(); target && failing) {
    look_at_ = kNever;
    return warn_of_failure(*target, *failing);
  }
  const MonoTime now = runtime::mono_now();
  look_at_ = now + std::min<Nanos>(now - began_, is_open && job->parts ? kLongestPauseForWorkflow
                                                                       : kLongestPauseForJob);
}

}  // namespace headrace::control
