#include "core/job/owner/lifecycle/job_finisher.h"

#include "core/rows/hosts.h"

namespace headrace::job {
namespace {

bool keeps_key(const JobExtras& extras, JobState end) {
  return extras.unique_for != Millis{} &&
         (extras.unique_after == UniqueAfter::kAny || end == JobState::kSucceeded);
}

}  // namespace

const char* why_ended(JobState state, const Job& job) {
  const FactKind cause = job.extended->stop_cause;
  if (cause == FactKind::kPartFailed) return kAnotherPartFailed;
  if (cause == FactKind::kDeadline) {
    const bool is_plain = !job.wait && job.link->key.is_zero();
    return is_plain ? "its deadline has passed" : "the deadline of its workflow has passed";
  }
  if (cause == FactKind::kDuplicate) return "its workflow is a duplicate";
  return why_ended(state);
}

const char* why_ended(JobState state) {
  if (state == JobState::kExpired) return "it expired before it could start";
  return state == JobState::kStopped ? "it was stopped" : "it was removed";
}

std::string why_key_is_taken(const JobId& holder) {
  return "job " + holder.hex() + " already holds the same unique key at the queue's home node";
}

Millis key_is_held_for(const Job& job, WallTime now) {
  const JobExtras& extras = *job.extras;
  if (extras.unique.empty()) return {};
  if (extras.unique_for == Millis{}) return Millis::max();
  const auto added = std::clamp<WallTime>(job.added, now - extras.unique_for, now);
  return std::chrono::ceil<Millis>(added + extras.unique_for - now);
}

bool can_repeat(const Job& job, const UniqueKeys::Holder& holder, WallTime now) {
  const bool is_unfinished = holder.outlasts_window || holder.until == StoreTime::max();
  return is_unfinished || key_is_held_for(job, now) != Millis{};
}

void JobFinisher::finish(Turn& turn, const JobPtr& job, JobState state) {
  Lane& lane = queues_.lane(job->lane);
  job->state = state;
  job->finished = turn.wall;
  if (job->due && job->in_workflow() && job->deliveries == 0 && waiting_.is_delayed(turn, *job))
    job->extended.edit().unreached_start = job->due;
  job->due.reset();
  job->dispatch.reset();
  if (job->waits()) storage_.end_wait(*job);
  if (job->in_workflow()) storage_.workflows().on_finished(turn, *job);
  if (job->extended) {
    job->extended.edit().ends_as.reset();
    if (job->extended->lapsed.token == wire::Token{}) job->extended.edit().kill_at.reset();
    waiting_.timers().cancel_expiry(*job);
  }
  if (lane.queue->spec.name != kDefaultQueue) job->extended.edit().ended_in = lane.queue->spec.name;
  if (job->extras && keeps_key(*job->extras, state)) {
    storage_.unique_keys().keep_for_window(turn, *job);
  } else if (job->extras && !job->extras->unique.empty()) {
    storage_.unique_keys().release(*job);
  }
  // A part reports nothing, because its root is stopped too, or fails with the part.
  if (state == JobState::kStopped && job->extended->stop_cause == FactKind::kDeadline &&
      job->link->key.is_zero())
    job->extended.edit().missed_deadline = true;
  if (!job->extended->removed) count(turn, lane, state);
  if (state == JobState::kExpired || job->extended->stop_cause == FactKind::kDeadline)
    lane.lane_set.progress.has_lost_job = true;
  const bool needs_name = job->has_failed() && job->consumer && job->extended->worker.empty();
  if (const auto* node = needs_name ? nodes_.find(*job->consumer) : nullptr) {
    job->extended.edit().worker = node->facts.name;
    job->extended.edit().host = host_of(node->facts.name, node->facts.tags);
  }
  lane.lane_set.progress.on_job_left(job->number);
  queues_.finish(lane);
  if (job->has_failed()) before_failure_(turn, *job);
  job->stored() ? storage_.journal().end(turn, *job) : storage_.memory_jobs().end(*job, turn.mono);
  fetcher_.on_changed(job);
  failed_keys_.on_finished(turn, *job);
  if (!job->extended->moved) report(turn, *job);
}

void JobFinisher::count(const Now& now, Lane& lane, JobState state) {
  const bool succeeded = state == JobState::kSucceeded, failed = is_failure(state);
  JobFigures& figures = Queues::figures_of(lane);
  ++(succeeded ? figures.succeeded : figures.cancelled);
  if (!succeeded) ++(failed ? figures.failed_jobs : figures.stopped);
  ++(succeeded ? counts_.succeeded : counts_.unsuccessful);
  if (failed) ++counts_.failed;
  call::QueueTotals& totals = lane.queue->totals;
  ++(succeeded ? totals.succeeded : failed ? totals.failed : totals.stopped);
  if (succeeded) lane.queue->recent_successes.add(now.mono);
}

void JobFinisher::report(Turn& turn, const Job& job) {
  const bool succeeded = job.state == JobState::kSucceeded;
  notifier_.notify(turn, succeeded ? News::kFinished : News::kCancelled, job);
  finished_(turn, job);
}

void JobFinisher::cancel(Turn& turn, const JobPtr& job, JobState state, std::string why) {
  job->error = std::move(why);
  job->traceback.clear();
  finish(turn, job, state);
}

void JobFinisher::cancel_waiting(Turn& turn, const JobPtr& job, JobState state, std::string why) {
  waiting_.remove(*job);
  cancel(turn, job, state, std::move(why));
  dispatcher_.resume();
}

bool JobFinisher::mark_if_stopped(const Now& now, Job& job) {
  if (!job.in_workflow()) return false;
  const FactKind cause = storage_.workflows().facts().cause_of_stop(now, job);
  if (cause == FactKind::kNone) return job.waits() && job.extended->ends_as;
  if (job.extended->ends_as) return true;
  ExtendedState& extended = job.extended.edit();
  extended.stop_cause = cause;
  extended.ends_as = cause == FactKind::kDuplicate ? JobState::kDropped : JobState::kStopped;
  // A duplicate that has never been released leaves no trace. Its root's ID belongs to another job.
  extended.removed = cause == FactKind::kDuplicate && extended.awaits_root;
  extended.moved = extended.removed && job.is_root();
  return true;
}

// A parent with OnFailure::kStop passes the failure of a sibling on to its parts only by its end.
bool JobFinisher::outlasts_parts(const Job& job) const {
  const WorkflowTable& table = storage_.workflows();
  return job.waits() && (job.wait->holds_key || !job.link->held_keys.empty()) &&
         !(job.wait->stops_on_failure && job.extended->stop_cause == FactKind::kPartFailed) &&
         job.extended->stop_cause != FactKind::kDuplicate && !table.is_complete(job.number) &&
         !table.stuck_keys().contains(job.wait->key);
}

bool JobFinisher::end_if_stopped(Turn& turn, const JobPtr& job) {
  if (!mark_if_stopped(turn, *job) || outlasts_parts(*job)) return false;
  const JobState state = job->extended->ends_as.value_or(JobState::kStopped);
  cancel_waiting(turn, job, state, why_ended(state, *job));
  return true;
}

bool JobFinisher::drop_if_key_lost(Turn& turn, const JobPtr& job) {
  const JobExtras& extras = *job->extras;
  if (!queues_.lane(job->lane).queue->spec.cluster || job->deliveries > 0 ||
      extras.unique_until == UniqueUntil::kStarted || extras.unique.empty())
    return false;
  const auto holder =
      storage_.unique_keys().find(UniqueKeys::name_of(job->topic, extras.unique), turn);
  if (!holder || holder->id == job->id || holder->predecessor == job->id ||
      holder->id == extras.retry_of || !can_repeat(*job, *holder, turn.wall))
    return false;
  storage_.workflows().on_duplicate(turn, *job);
  cancel_waiting(turn, job, JobState::kDropped, why_key_is_taken(holder->id));
  return true;
}

}  // namespace headrace::job
