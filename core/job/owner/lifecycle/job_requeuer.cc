#include "core/job/owner/lifecycle/job_requeuer.h"

#include <algorithm>

#include "core/base/backoff.h"

namespace headrace::job {
namespace {

constexpr Millis kAsidePayload{10'000};
constexpr Backoff kHandBackPauses{Millis{100}, Millis{30'000}};
constexpr Millis kReturnsWithin{5'000};  // In addition to the time that the last round took.

// A hand-back is no attempt, so only a pause prevents a tight loop. The first one has no pause.
Millis pause_after(std::uint32_t hand_backs, const QueueSpec& queue) {
  if (hand_backs < 2) return {};
  return std::min(kHandBackPauses.after_pauses(hand_backs - 2), queue.max_backoff);
}

// Whether the job must not run again.
bool is_unwanted(const Job& job, WallTime now) {
  return job.extended->gives_way || job.extended->ends_as || job.expired(now);
}

}  // namespace

JobPtr JobRequeuer::end_dispatch(std::uint64_t number, bool returns) {
  ActiveJob active = active_.remove(number, returns);
  fetcher_.on_changed(active.job);
  if (active.early) waiting_.cache().wait_for_commits();
  const auto place = returns ? std::optional(Place{active.place, number}) : std::nullopt;
  queues_.stop(queues_.lane(active.job->lane), place);
  return std::move(active.job);
}

void JobRequeuer::cancel_unwanted(Turn& turn, const JobPtr& job) {
  if (job->extended->gives_way) return finisher_.cancel(turn, job, JobState::kDropped, kGaveWay);
  const auto state = job->extended->ends_as.value_or(JobState::kExpired);
  finisher_.cancel(turn, job, state, why_ended(state, *job));
}

void JobRequeuer::requeue(Turn& turn, std::uint64_t number) {
  const ActiveJob* active = active_.find(number);
  if (active == nullptr) return;
  const JobPtr job = active->job;
  const NodeId runner = job->dispatch->consumer;
  ++requeued_;
  if (turn.mono < active->purged_until && !job->extended->ends_as)
    job->extended.edit().ends_as = JobState::kDropped;
  if (is_unwanted(*job, turn.wall)) return cancel_unwanted(turn, end_dispatch(number));
  storage_.write(turn, *end_dispatch(number, true));
  notifier_.notify(turn, News::kReturned, *job, runner);
}

void JobRequeuer::requeue_unsent(Turn& turn, const std::function<bool(const Window*)>& matches) {
  for (const auto number : active_.unsent(matches)) requeue(turn, number);
}

void JobRequeuer::hand_back(Turn& turn, const JobPtr& job, std::optional<Millis> after) {
  Lane& lane = queues_.lane(job->lane);
  ExtendedState& extended = job->extended.edit();
  --job->deliveries;
  ++requeued_;
  if (is_unwanted(*job, turn.wall)) return cancel_unwanted(turn, job);
  if (extended.hand_backs < UINT32_MAX) ++extended.hand_backs;
  const auto pause = after.value_or(pause_after(extended.hand_backs, lane.queue->spec));
  if (!after) {
    const auto ran = std::max(turn.wall - job->started.value_or(turn.wall), Micros{0});
    lane.lane_set.on_failure(turn.mono, ran, job->number);
    MonoTime& until = lane.lane_set.progress.failures.edit().loops_until;
    if (extended.hand_backs > 1)
      until = std::max<MonoTime>(until, turn.mono + pause + ran + kReturnsWithin);
  }
  if (pause > Millis{}) {
    waiting_.add_paused(turn, *job, pause);
  } else {
    const auto number = job->number;
    queues_.push_ahead(lane, lane.strict() ? ahead_of_all(number) : Place{number, number});
  }
  storage_.write(turn, *job);
  notifier_.notify(turn, News::kReturned, *job, *job->consumer);
}

void JobRequeuer::on_unreadable(Turn& turn, std::uint64_t number, const Error& why) {
  turn.found_damage();
  const JobPtr job = end_dispatch(number);
  if (why.code == Code::kNotFound) {
    turn.note(LogCode::warning("job.payload_lost"), why.message);
    return finisher_.cancel(turn, job, JobState::kError, why.message);
  }
  waiting_.cache().tell(turn, why);
  storage_.journal().change(turn, *job);
  waiting_.timers().set_aside(turn, number, queues_.lane(job->lane), kAsidePayload);
}

void JobRequeuer::give_up(Turn& turn, std::uint64_t number, std::string why) {
  ++requeued_;
  finisher_.cancel(turn, end_dispatch(number), JobState::kGivenUp, std::move(why));
}

}  // namespace headrace::job
