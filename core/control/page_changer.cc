#include "core/control/page_changer.h"

#include <algorithm>

namespace headrace::control {
namespace {

constexpr Millis kPatienceOfRetries{500};

void add_to_tally(JobTally& tally, const ChangedJobs& changed) {
  tally.count += changed.count;
  tally.ids.insert(tally.ids.end(), changed.ids.begin(), changed.ids.end());
  tally.refused += changed.refused;
  if (tally.why.empty()) tally.why = changed.why.message;
}

}  // namespace

Result<ChangedJobs> ask_change(CallChannel& ask, call::ChangeJobs call,
                               const ChangeOptions& options) {
  if (const auto* change = std::get_if<JobChange>(&options)) {
    if (change->priority) call.priority = static_cast<std::uint8_t>(*change->priority);
    call.run_now = change->run_now;
    return ask(std::move(call));
  }
  const auto& stop = std::get<StopOptions>(options);
  if (stop.kill_after) call.kill_after = static_cast<std::uint64_t>(stop.kill_after->count());
  return ask(std::move(call));
}

Result<void> PageChanger::change(const std::vector<Choice>& page, JobTally& tally) {
  std::map<How, Jobs> by_change;
  Jobs finished_roots;  // A stop does not count them.
  for (const auto& [job, how] : page) {
    const bool is_finished_root = how == How::kStop && is_unsuccessful_root(*job);
    (is_finished_root ? finished_roots : by_change[how]).push_back(job);
  }
  auto good = stops_.add_finished(finished_roots);
  for (auto& [how, jobs] : by_change) {
    if (good) good = change_alike(how, jobs, tally);
  }
  return good;
}

Result<void> PageChanger::change_alike(How how, Jobs& jobs, JobTally& tally) {
  const NodeId owner = jobs.front()->owner;
  if (how == How::kErase) {
    if (auto good = stop_before_erasing(jobs, tally); !good) return good;
  }
  call::ChangeJobs call{owner, how};
  for (const JobInfo* job : jobs) call.numbers.push_back(job->number);
  const auto changed = how == How::kRetry ? retry_all_but_parts(jobs, owner)
                                          : ask_change(ask_, std::move(call), options_);
  if (!changed) return fail(changed.error());
  // A refused kill, and the refused retry of a workflow, have the same code.
  const auto may_move = [how](const JobInfo* job) {
    return job->state != JobState::kActive && !(how == How::kRetry && job->workflow);
  };
  has_moving_jobs_ |= changed->refused > 0 && changed->why.code == Code::kUnreachable &&
                      std::ranges::any_of(jobs, may_move);
  add_to_tally(tally, *changed);
  if (how < How::kErase) stops_.add(jobs, *changed);
  return {};
}

// The roots stay while their stops are not confirmed.
Result<void> PageChanger::stop_before_erasing(Jobs& jobs, JobTally& tally) {
  const auto is_failed_root = [](const JobInfo* job) { return is_unsuccessful_root(*job); };
  Jobs roots;
  std::ranges::copy_if(jobs, std::back_inserter(roots), is_failed_root);
  WorkflowStops stops(ask_, {});
  auto good = stops.add_finished(roots).and_then([&] { return stops.finish(); });
  if (good || good.error().code != Code::kUnreachable) return good;
  tally.refused += std::erase_if(jobs, is_failed_root);
  if (tally.why.empty()) tally.why = good.error().message;
  return {};
}

Result<ChangedJobs> PageChanger::retry_all_but_parts(const Jobs& jobs, const NodeId& owner) {
  auto& parts = parts_to_retry_.emplace_back(owner, 0).second;
  std::vector<JobToRetry> others;
  for (const JobInfo* job : jobs) (job->parent ? parts : others).push_back(to_retry(*job));
  return retry_jobs(ask_, owner, others, kPatienceOfRetries, refused_retries_);
}

Result<void> PageChanger::retry_parts(JobTally& tally) {
  auto refused_roots = std::exchange(refused_retries_, {});
  for (const auto& [owner, parts] : std::exchange(parts_to_retry_, {})) {
    const auto done = retry_jobs(ask_, owner, parts, kPatienceOfRetries, refused_roots);
    if (!done && done.error().code != Code::kUnreachable) return fail(done.error());
    add_to_tally(tally, done ? *done : ChangedJobs{.refused = parts.size(), .why = done.error()});
  }
  return {};
}

}  // namespace headrace::control
