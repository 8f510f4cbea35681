// How jobs end, and how their runners hear of it.
#include "core/base/words.h"
#include "core/call/event_row.h"
#include "core/job/owner/job_owner.h"
#include "core/rows/hosts.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace::job {

void JobOwner::on_done(Turn& turn, const NodeId& from, Incarnation, const wire::JobDone& done) {
  warm(done.job_number + kWarmAhead);
  if (!lapsed_.empty()) resume_lapsed(turn, from, {done.job_number, done.token});
  if (Active* active = current({done.job_number, done.token}); active && active->job->dispatch->consumer == from) {
    if (active->window != nullptr) heard(turn, *active->window);
    measure(turn, *active, done);
    active->job->deliveries = active->job->dispatch->deliveries;
    active->job->started = active->job->dispatch->started;
    const bool has_failed = active->job->attempts > 0 || !active->job->extended->tried.empty();
    const auto failed_at = has_failed ? active->job->consumer : std::nullopt;
    active->job->consumer = from;
    if (done.cannot_run) mark_tried(*active->job);
    Window* window = active->job->extended->ends_as ? nullptr : active->window;  // a stop is not the worker's fault
    const JobPtr job = end_dispatch(done.job_number, Next::kElsewhere);
    accept(turn, job, done);
    if (window != nullptr) count_outcome(turn, *window, *job, done, failed_at);
    return;
  }
  on_repeated_result(from);
  // Only the last one that was accepted gets its answer again.
  if (const auto job = memory_jobs_.find(done.job_number)) return answer(from, done.token, job->answered == done.token, {});
  if (lookups_.waiting() >= limits::kPendingCalls) return;  // it comes again; so it does if the read fails
  lookups_.ask({.number = done.job_number},
               [this, from, token = done.token](Turn&, const Result<Lookups::Found>& found) {
                 if (found) answer(from, token, found->job && found->job->answered == token, {});
               });
}

JobPtr JobOwner::end_dispatch(std::uint64_t number, Next next) {
  if (!waits_.empty()) leave_waits(number);
  Active active = std::move(active_.at(number));
  active_.erase(number);
  end_stage(active);
  active.job->dispatch.reset();
  if (active.job->extended) active.job->extended.edit().lapsed = {};
  dispatcher_.release(*active.share);
  if (active.shared_place != 0) {
    if (next == Next::kItsPlace) places_.close(active.shared_place);
    places_.leave(active.shared_place);
    lending_due_ = true;
  }
  ordered_.erase(number);
  tell_seekers(active.job);
  if (active.early) at_hand_.wait_for_commits();
  queues_.stop(queues_.lane(active.job->lane),
               next == Next::kItsPlace ? std::optional(Place{active.place, number}) : std::nullopt);
  return std::move(active.job);
}

void JobOwner::measure(const Now& now, const Active& active, const wire::JobDone& done) {
  if (static_cast<JobEnd::Kind>(done.end) == JobEnd::Kind::kHandBack) {
    if (active.window != nullptr) Dispatcher::handed_back(*active.window, now.mono);
    return;
  }
  const auto took = done.took.value_or(now.wall - active.job->dispatch->started);
  const auto waited = now.wall - took - active.ready;
  Lane& lane = queues_.lane(active.job->lane);
  JobFigures& figures = Queues::figures_of(lane);
  figures.wait.add(waited);
  figures.run.add(took);
  lane.queue->totals.wait.add(waited);
  lane.queue->totals.run.add(took);
  if (active.window == nullptr) return;
  Window& window = *active.window;
  window.runs.add(took);
  window.mean_run += (std::max(took, Micros{1}) - window.mean_run) / (window.runs.count == 1 ? 1 : 8);
  window.last_outcome = now.mono;
  window.crowded_until = {};
}

void JobOwner::accept(Turn& turn, const JobPtr& job, const wire::JobDone& done) {
  job->answered = done.token;
  answer(*job->consumer, done.token, true, turn.after(job->level));
  if (Notes notes; !done.notes.empty() && call::from_bytes(done.notes, notes)) take_notes(turn, *job, std::move(notes));
  const auto kind = static_cast<JobEnd::Kind>(done.end);
  if (kind == JobEnd::Kind::kHandBack) {
    log_interrupted(turn, *job, DeliveryOutcome::kReturned);
    return handed_back(turn, job, done.retry_after);
  }
  if (done.cannot_run && kind != JobEnd::Kind::kOk && reroute(turn, job, done.error)) return;
  if (job->extended) {
    ExtendedState& extended = job->extended.edit();
    extended.silent_ends = extended.crashes = extended.hand_backs = 0;
    if (extended.ends_as) {
      log_delivery(turn, *job, DeliveryOutcome::kStopped);
      return cancel(turn, job, *extended.ends_as, why_ended(*extended.ends_as));
    }
  }
  const auto added = kind == JobEnd::Kind::kOk ? succeed(turn, job, done) : Result<void>{};
  if (is_terminal(job->state)) return;
  ++job->attempts;
  job->error = added ? Bytes(done.error)
                     : fit_text("a job or event that its handler added was refused: " + added.error().message,
                                limits::kErrorBytes);
  job->traceback = done.traceback;
  if (kind == JobEnd::Kind::kCancel) {
    log_delivery(turn, *job, DeliveryOutcome::kCancelled, job->error);
    return finish(turn, job, JobState::kError);
  }
  job->remember_error();
  log_delivery(turn, *job, DeliveryOutcome::kFailed);
  kind == JobEnd::Kind::kGiveUp ? finish(turn, job, JobState::kGivenUp) : failed(turn, job, done.retry_after);
}

// With what its handler added and published, or not at all.
Result<void> JobOwner::succeed(Turn& turn, const JobPtr& job, const wire::JobDone& done) {
  const auto result = done.result.substr(0, done.result.size() - done.outputs);
  if (done.outputs > 0) {
    auto outputs = read_items(done.result.substr(result.size()), limits::kOutputJobs);
    if (!outputs) return fail(outputs.error());
    Add add{std::move(outputs->jobs), {*job->consumer}, job->number};
    if (!outputs->events.empty()) add.beside = [&](Turn& now) { return publish_(now, outputs->events); };
    if (auto added = admit(turn, std::move(add)); !added) return fail(added.error());
  }
  job->result = result;
  job->result_bytes = result.size();
  job->traceback.clear();
  finish(turn, job, JobState::kSucceeded);
  return {};
}

// A word of a consumer renews the leases of all that it holds.
void JobOwner::heard(Turn& turn, Window& window) {
  window.heard = turn.mono;
  window.silent = false;
  window.sender.on_heard();
  window.reach.on_heard();
  dispatcher_.changed(window);
}

void JobOwner::failed(Turn& turn, const JobPtr& job, std::optional<Millis> retry_after) {
  Lane& lane = queues_.lane(job->lane);
  if (job->attempts >= max_attempts_of(*job, lane.queue->spec, queues().tasks()))
    return finish(turn, job, JobState::kGivenUp);
  if (job->expired(turn.wall)) return cancel(turn, job, JobState::kExpired, why_ended(JobState::kExpired));
  const Millis pause = retry_after.value_or(lane.queue->spec.pause(job->attempts, random_.unit()));
  job->due = turn.wall + pause;
  job->stamp = journal_.time(turn) + pause;
  if (job->stored()) journal_.failed(turn, *job);
  queues_.pause(lane);
  delay(turn, *job, job->stored());
  ++Queues::figures_of(lane).failed;
  ++counts_.retried;
  ++lane.queue->totals.retried;
  notify(turn, News::kFailed, *job);
}

const char* JobOwner::why_ended(JobState state) {
  if (state == JobState::kExpired) return "it expired before it could start";
  return state == JobState::kStopped ? "it was stopped" : "it was removed";
}

// For a reason that is the owner's own.
void JobOwner::cancel(Turn& turn, const JobPtr& job, JobState state, std::string why) {
  job->error = std::move(why);
  job->traceback.clear();
  finish(turn, job, state);
}

void JobOwner::finish(Turn& turn, const JobPtr& ended, JobState state) {
  Job& job = *ended;
  Lane& lane = queues_.lane(job.lane);
  job.state = state;
  job.finished = turn.wall;
  job.due.reset();
  job.dispatch.reset();
  if (job.extended) {
    job.extended.edit().ends_as.reset();
    if (const auto& expires = job.extended->expires) expiring_.remove(job.number, expires->time_since_epoch());
  }
  if (lane.queue->spec.name != kDefaultQueue) job.extended.edit().ended_in = lane.queue->spec.name;
  if (job.extras && !job.extras->unique.empty() && job.extras->unique_for == Millis{}) unique_.release(job);
  const bool well = state == JobState::kSucceeded;
  JobFigures& figures = Queues::figures_of(lane);
  ++(well ? figures.succeeded : figures.cancelled);
  if (!well) ++(is_failure(state) ? figures.failed_jobs : figures.stopped);
  if (const auto node = is_failure(state) && job.consumer ? nodes_.find(*job.consumer) : nodes_.end();
      node != nodes_.end()) {
    const NodeFacts& facts = node->second.facts;
    job.extended.edit().worker = facts.name;
    job.extended.edit().host = host_of(facts.name, facts.tags);
  }
  ++(well ? counts_.succeeded : counts_.unsuccessful);
  if (is_failure(state)) ++counts_.failed;
  call::QueueTotals& totals = lane.queue->totals;
  ++(well ? totals.succeeded : is_failure(state) ? totals.failed : totals.stopped);
  if (well) lane.queue->recent_successes.add(turn.mono);
  queues_.finish(lane);
  job.stored() ? journal_.end(turn, job) : memory_jobs_.end(job, turn.mono);
  tell_seekers(ended);
  notify(turn, well ? News::kFinished : News::kCancelled, job);
  ended_(turn, job);
}

void JobOwner::answer(const NodeId& to, const wire::Token& token, bool accepted, const After& after) {
  auto& ack = answers_[{to, token.life, after}];
  ack.life = token.life;
  if (!accepted) ++counts_.refused_completions;
  (accepted ? ack.accepted : ack.refused).push_back(token.number);
}

void JobOwner::flush_answers(Turn& turn) {
  for (const auto& [key, ack] : answers_) {
    Bytes message;
    wire::encode(message, ack);
    turn.send(key.to, wire::Lane::kControl, std::move(message), key.after);
  }
  answers_.clear();
}

}  // namespace headrace::job
