#include "core/job/owner/workers/lost_runs.h"

#include <algorithm>

#include "core/job/limited.h"

namespace headrace::job {
namespace {

constexpr std::uint32_t kFreeKills = 3;  // Further kills of its process count as lost workers.
constexpr std::chrono::seconds kProbationSilence{60};  // A lone run may be silent for this long.

// Whether the job's dispatch had lapsed and was resumed. It was then counted as a delivery, and its
// entry has left the log. If the worker does not have a run after all, the entry must return.
bool was_resumed(const Job& job) { return job.extended->lapsed.token == job.dispatch->token; }

std::string why_lost_too_often(const Job& job, const Waits::Wait* wait) {
  const auto ended = "process ended " + std::to_string(job.extended->crashes) + " times";
  if (wait == nullptr)
    return "it crashes its worker: the " + ended + " while it ran this job and no other";
  return "its worker's " + ended + ", the last time while it waited for job " +
         wait->awaited.hex() + "; the awaited job may be the cause";
}

}  // namespace

void LostRuns::lose(Turn& turn, std::uint64_t number, LossProof proof) {
  ActiveJob& active = active_.at(number);
  if (!active.may_run) return requeuer_.requeue(turn, number);
  const JobPtr job = active.job;
  active.purged_until = {};
  if (active.window != nullptr) active.heard = active.window->heard;
  // The owner has the whole result, and finishes the job without the worker.
  if (results_.has_result_of(job->dispatch->token))
    return active_.detach(turn, active, turn.mono + job->extended->lease);
  if (proof == LossProof::kReopened) job->extended.edit().alone = false;
  const bool may_still_run = proof < LossProof::kRestarted;  // A firewall can refuse too.
  const bool limited = is_limited(queues_.lane(job->lane));
  auto until = turn.mono;
  if (may_still_run && limited) {
    until = active.heard + place_is_kept_for(job->extended->lease);
  } else if (job->extended->alone && proof == LossProof::kNone) {
    until = active.heard + std::max<Millis>(kProbationSilence, job->extended->lease);
  }
  if (until > turn.mono) return active_.detach(turn, active, until);
  if (active.exceeded_limit != Millis{})
    return completions_.fail_killed(turn, job, active.exceeded_limit);
  if (active.will_be_killed && job->extended->kill_at) return end_killed(turn, *job);
  const Dispatch dispatch = *job->dispatch;
  // A run that has waited for other jobs may have added the job that causes the kill.
  const bool is_spared = active.will_be_killed && !active_.waits().waiters().contains(number) &&
                         job->extended->hand_backs < kFreeKills;
  if (is_spared) ++job->extended.edit().hand_backs;
  // A dispatch that has lapsed before was counted then.
  const bool is_free = is_spared || was_resumed(*job);
  log_lost(turn, active, proof,
           !is_free && job->extended->alone && active_.waits().find(number) == nullptr);
  // The job finishes now, but its worker may have missed the order. See RunReports::end_run().
  if (may_still_run && job->extended->kill_at) job->extended.edit().lapsed = dispatch;
  is_free ? requeuer_.requeue(turn, number) : count_loss(turn, job);
  // A run under a limit cannot be resumed, but a later kill needs its token.
  if (!may_still_run || !waiting_.contains(*job)) return;
  job->extended.edit().lapsed = dispatch;
  storage_.write(turn, *job);
  active_.leases().remember_lapsed(job);
}

// The job has been stopped, so requeuing it gives it its final state.
void LostRuns::end_killed(Turn& turn, Job& job) {
  storage_.log_interrupted(turn, job, DeliveryOutcome::kStopped, "its process was killed");
  job.deliveries = job.dispatch->deliveries;
  job.consumer = job.dispatch->consumer;
  job.started = job.dispatch->started;
  requeuer_.requeue(turn, job.number);
}

void LostRuns::count_loss(Turn& turn, const JobPtr& job) {
  ExtendedState& extended = job->extended.edit();
  job->deliveries = job->dispatch->deliveries;
  if (!active_.at(job->number).is_remote) ++extended.silent_ends;
  if (extended.alone) ++extended.crashes;
  const Lane& lane = queues_.lane(job->lane);
  lane.lane_set.on_failure(turn.mono, turn.wall - job->dispatch->started, job->number);
  const bool too_often = extended.alone && extended.crashes >= lane.queue->spec.max_crashes;
  if (!too_often || extended.ends_as) return requeuer_.requeue(turn, job->number);
  job->consumer = job->dispatch->consumer;
  job->started = job->dispatch->started;
  requeuer_.give_up(turn, job->number, why_lost_too_often(*job, active_.waits().find(job->number)));
}

void LostRuns::on_returned(Turn& turn, const ActiveJob& active, bool started) {
  if (started) {
    storage_.log_interrupted(turn, *active.job, DeliveryOutcome::kReturned,
                             "the worker interrupted the run");
    // A deploy interrupts a job once, but a worker that keeps restarting does so again.
    if (const Job& job = *active.job; job.extended->ends_as
                                          ? job.extended->stop_cause == FactKind::kDeadline
                                          : job.delivery_log->entries.size() > 1) {
      const LaneSet& topic = queues_.lane(job.lane).lane_set;
      topic.on_failure(turn.mono, turn.wall - job.dispatch->started, job.number);
    }
  } else if (was_resumed(*active.job)) {
    log_lost(turn, active, LossProof::kNone, false);
  }
  requeuer_.requeue(turn, active.job->number);
}

void LostRuns::log_lost(const Now& now, const ActiveJob& active, LossProof proof, bool is_crash) {
  std::string_view why = "the worker's process ended";
  if (active.will_be_killed) {
    why = "the worker was killed because another job exceeded its time limit or ignored a stop";
  } else if (proof == LossProof::kNone) {
    why = "the owner lost contact with the worker";
  } else if (proof == LossProof::kReopened) {
    why = "the worker's node restarted because its store had failed";
  }
  const auto outcome = is_crash ? DeliveryOutcome::kCrashed : DeliveryOutcome::kLost;
  storage_.log_interrupted(now, *active.job, outcome, why);
}

}  // namespace headrace::job
