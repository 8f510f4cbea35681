// Decides when a supervised process is killed, and notifies its parent. The cause is a hard time
// limit, or a stop that has ordered a kill.
//
// A thread cannot be killed, so the whole process is. The node starts no further job, and reports
// for each run that the process is about to end. When the owner later loses such a run, the owner
// fails the attempt if the run was late, and otherwise counts nothing. A late run under an order or
// a limit is never reported as finished while it runs, so the run keeps its place until the kill.
// The same holds for every run whose kill was ordered.
#include <algorithm>
#include <utility>

#include "core/job/consumer/job_intake.h"

namespace headrace::job {
namespace {

constexpr Millis kCancelWithin{3000};  // A cancelled coroutine gets this long to clean up.
// Before an ordered kill, the slots return the runs that have not begun, and a handler that obeys
// the stop at once can save its process.
constexpr Millis kShortestKillDelay{100};
constexpr Millis kDrainOfKill{3000};  // An ordered kill waits no longer for the other jobs.
constexpr Millis kOwnersAnswerWithin{2000};
constexpr Millis kSuperviseEvery{10};
constexpr Millis kParentAnswersWithin{2000};
constexpr Millis kStalledAfter{900};  // The third answer to a waiting run's reports comes later.

}  // namespace

// Whether the owner may soon give the run's place to another job.
bool JobIntake::loses_place(const Now& now, RunId run) const {
  const Running& running = running_.at(run);
  if (!running.job->terms->in_order || !running.job->terms->fenced) return false;
  return running.refused || running.answered + running.job->trusted_for() <= now.mono;
}

// The time is kept here, so the kill also happens if the owner becomes unreachable.
void JobIntake::order_kill(Turn& turn, RunId run, Millis delay) {
  Running& running = running_.at(run);
  const MonoTime time = turn.mono + std::max(delay, kShortestKillDelay);
  if (time >= running.kill_at) return;
  running.kill_at = time;
  if (supervision_) next_supervision_ = std::min(next_supervision_, time);
  // Otherwise the handler learns the time together with the stop.
  if (running.reason >= StopReason::kStopped) turn.act(StopJob{run, false, running.reason, time});
}

void JobIntake::supervise(const Now& now) {
  if (now.mono < next_supervision_) return;
  next_supervision_ = kNever;
  const auto due_at = [](const Running& one) { return std::min(one.limit_at, one.kill_at); };
  for (const auto run : runs_that([&](const Running& one) { return due_at(one) != kNever; })) {
    Running& running = running_.at(run);
    next_supervision_ =
        std::min(next_supervision_, std::max(due_at(running), now.mono + kSuperviseEvery));
    if (now.mono < due_at(running)) continue;
    const bool kill_is_due = running.kill_at <= now.mono;
    const bool urgent = loses_place(now, run);
    const bool cleans_up = !kill_is_due && supervision_->cancellable.contains(running.job->topic) &&
                           now.mono < running.limit_at + kCancelWithin;
    if (cleans_up && !urgent) continue;
    if (running.late && !running.refused && !kill_is_due && !running.job->terms->in_order)
      watch(now, run).fail_at = now.mono;
    if (!std::exchange(running.is_reported_late, true))
      notify(kill_is_due ? Notice::kKilled : Notice::kLate, *running.job);
    if (!overrun_) {
      overrun_ = Overrun{now.mono, now.mono + supervision_->drain};
      for (const auto& entry : running_) keep_reporting(entry.first);
    }
    if (kill_is_due) overrun_->drained_at = std::min(overrun_->drained_at, now.mono + kDrainOfKill);
    overrun_->kill_now |= urgent;
  }
  if (!overrun_) return;
  overrun_->kill_now |= is_drained(now);
  next_supervision_ = now.mono + kSuperviseEvery;
}

// Whether the drain time of the other jobs is over, and the owners know what the kill means.
bool JobIntake::is_drained(const Now& now) const {
  const auto drained_at = overrun_->drained_at;
  if (now.mono >= drained_at + kOwnersAnswerWithin) return true;
  const auto delays_kill = [&](const auto& entry) {
    const auto& [run, running] = entry;
    // The owner has ordered this kill, so little is lost if the owner misses the report.
    if (running.refused || running.kill_at <= now.mono - kOwnersAnswerWithin) return false;
    if (!running.late && now.mono < std::min(drained_at, running.kill_at)) return true;
    const auto changed = std::max(overrun_->since, running.late ? running.limit_at : MonoTime{});
    return watched_.contains(run) && running.answered < changed;
  };
  return owners_.pending() == 0 && std::ranges::none_of(running_, delays_kill);
}

void JobIntake::notify(Notice notice, const HeldJob& job) const {
  if (supervision_ && supervision_->notify) supervision_->notify(notice, job);
}

// The parent answers by stopping the consumers. If it does not, the run lends its slot after all.
void JobIntake::keep_alone(const Now& now, Running& waiter) {
  if (!supervision_ || !waiter.job->terms->alone) return;
  waiter.alone_until = now.mono + kParentAnswersWithin;
  notify(Notice::kAloneWaits, *waiter.job);
}

void JobIntake::check_stall(const Now& now, const HeldJob& job) const {
  const auto is_stopped = [](const auto& entry) { return entry.second.stopped; };
  const auto is_stalled = [&](const auto& entry) {
    const auto at = watched_.find(entry.first);
    return entry.second.refused ||
           (at != watched_.end() && at->second.stalled_since <= now.mono - kStalledAfter);
  };
  if (std::ranges::all_of(consumers_, is_stopped) && std::ranges::all_of(running_, is_stalled))
    notify(Notice::kStalled, job);
}

}  // namespace headrace::job
