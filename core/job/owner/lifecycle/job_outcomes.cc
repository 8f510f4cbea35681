#include "core/job/owner/lifecycle/job_outcomes.h"

#include <algorithm>

#include "core/base/words.h"
#include "core/call/event_row.h"
#include "headrace/limits/jobs.h"

namespace headrace::job {
namespace {

bool has_returned_root(const std::vector<NewJob>& jobs) {
  return std::ranges::any_of(jobs, [](const NewJob& one) { return one.step->returned; });
}

bool returns_workflow(const wire::JobDone& done) {
  const auto outputs =
      read_items(done.result.substr(done.result.size() - done.outputs), limits::kOutputJobs);
  return outputs && has_returned_root(outputs->jobs);
}

}  // namespace

std::string outputs_error(const Error& why) {
  return fit_text("a job or event that its handler added was refused: " + why.message,
                  limits::kErrorBytes);
}

void JobOutcomes::apply(Turn& turn, const JobPtr& job, const wire::JobDone& done,
                        const InquiryPtr& inquiry) {
  if (Notes notes; !done.notes.empty() && call::from_bytes(done.notes, notes))
    storage_.set_notes(turn, *job, std::move(notes));
  const auto kind = static_cast<JobEnd::Kind>(done.end);
  if (kind == JobEnd::Kind::kHandBack) {
    storage_.log_interrupted(turn, *job, DeliveryOutcome::kReturned);
    return requeuer_.hand_back(turn, job, done.retry_after);
  }
  if (done.cannot_run && kind != JobEnd::Kind::kOk && reroute(turn, job, done.error)) return;
  const LaneSet& topic = queues_.lane(job->lane).lane_set;
  if (done.in_time && succeed_after_deadline(turn, job, done, inquiry))
    return topic.progress.on_success();
  finisher_.mark_if_stopped(turn, *job);
  const auto took = turn.wall - job->started.value_or(turn.wall);
  if (job->extended) {
    ExtendedState& extended = job->extended.edit();
    extended.silent_ends = extended.crashes = extended.hand_backs = 0;
    if (extended.ends_as) {
      if (extended.stop_cause == FactKind::kDeadline)
        topic.on_failure(turn.mono, took, job->number);
      storage_.log_delivery(turn, *job, DeliveryOutcome::kStopped);
      std::string why = why_ended(*extended.ends_as, *job);
      // A retry would repeat the work.
      if (kind == JobEnd::Kind::kOk) why += ", but its handler had done its work";
      return finisher_.cancel(turn, job, *extended.ends_as, std::move(why));
    }
  }
  const auto added = kind == JobEnd::Kind::kOk ? succeed(turn, job, done, inquiry) : Result<void>{};
  if (is_terminal(job->state) || job->waits()) return topic.progress.on_success();
  topic.on_failure(turn.mono, took, job->number, done.retry_after && job->attempts == 0);
  ++job->attempts;
  job->error = added ? Bytes(done.error) : outputs_error(added.error());
  job->traceback = done.traceback;
  if (kind == JobEnd::Kind::kCancel) {
    storage_.log_delivery(turn, *job, DeliveryOutcome::kCancelled, job->error);
    return finisher_.finish(turn, job, JobState::kError);
  }
  job->remember_error();
  storage_.log_delivery(turn, *job, DeliveryOutcome::kFailed);
  if (kind == JobEnd::Kind::kGiveUp) return finisher_.finish(turn, job, JobState::kGivenUp);
  retry(turn, job, done.retry_after);
}

// The handler has succeeded in time, but its outcome is late, for example after a restart of this
// owner. Returns false if the deadline has not passed, or if the job must be stopped all the same.
bool JobOutcomes::succeed_after_deadline(Turn& turn, const JobPtr& job, const wire::JobDone& done,
                                         const InquiryPtr& inquiry) {
  FactTable& facts = storage_.workflows().facts();
  const ExtendedState& state = *job->extended;
  const bool has_other_stop =
      (state.ends_as && (state.stop_cause != FactKind::kDeadline || state.was_told_to_end)) ||
      !facts.covering(*job).empty();
  if (static_cast<JobEnd::Kind>(done.end) != JobEnd::Kind::kOk || has_other_stop ||
      facts.cause_of_stop(turn, *job) != FactKind::kDeadline || returns_workflow(done))
    return false;
  ExtendedState& extended = job->extended.edit();
  extended.ends_as.reset();
  extended.stop_cause = FactKind::kNone;
  return succeed(turn, job, done, inquiry).has_value();
}

// The job succeeds only together with the jobs and events that its handler has added. If the
// handler has returned a workflow, the job waits for that workflow instead.
Result<void> JobOutcomes::succeed(Turn& turn, const JobPtr& job, const wire::JobDone& done,
                                  const InquiryPtr& inquiry) {
  const auto result = done.result.substr(0, done.result.size() - done.outputs);
  if (done.outputs > 0) {
    auto outputs = read_items(done.result.substr(result.size()), limits::kOutputJobs);
    if (!outputs) return fail(outputs.error());
    const Credential credential = credential_of_(*job->consumer);
    const AdderNames& origin = *job->adder.names;
    const AddedBy worker =
        AddedBy{*job->consumer}.with(credential.name, origin.tenant, credential.is_tenant);
    AddRequest add{std::move(outputs->jobs), worker, job->number};
    add.inquiry = inquiry;
    if (!outputs->events.empty())
      add.extra_rows = [&](Turn& now) { return publish_(now, outputs->events, credential.holder); };
    if (has_returned_root(add.jobs)) {
      const auto link = link_to(turn, *job);
      if (!link) return fail(link.error());
      add.returned_to = *link;
      // The workflow continues the job. But a limited worker must not act in another's name.
      if (credential.holder.empty() && !origin.credential.empty())
        add.by = worker.with(origin.credential, origin.tenant);
    }
    const auto returned_to = add.returned_to;
    if (auto added = admission_.admit(turn, std::move(add)); !added) return fail(added.error());
    if (returned_to) {
      await_workflow(turn, *job, returned_to->key);
      return {};
    }
  }
  job->result = storage_.journal().staged().claim_result(result);
  job->result_bytes = result.size();
  job->traceback.clear();
  finisher_.finish(turn, job, JobState::kSucceeded);
  return {};
}

// The link that makes the root of a returned workflow the only part of `job`.
Result<WorkflowLink> JobOutcomes::link_to(Turn& turn, const Job& job) {
  if (!job.stored())
    return fail(Code::kInvalid,
                "a job of level memory is never stored, so it cannot return a workflow");
  Numbering& numbers = storage_.numbers();
  const JobId key = numbers.id_of(numbers.take(turn, Numbering::kJobs));
  WorkflowLink link =
      WorkflowLinker::link_of_parts(job, {.key = key, .mode = PartsMode::kTakeOver});
  if (job.extras->key_until != KeyUntil::kDone) return link;
  if (const auto order =
          admission_.caller_order().order_of({.topic = job.topic, .extras = job.extras});
      order != 0)
    link.held_keys.push_back(order);
  if (link.held_keys.size() <= limits::kWorkflowLevels) return link;
  return fail(Code::kInvalid, "more than " + std::to_string(limits::kWorkflowLevels) +
                                  " nested jobs would hold their ordering keys");
}

// The job has started in time, so it no longer expires.
void JobOutcomes::await_workflow(Turn& turn, Job& job, const JobId& key) {
  waiting_.timers().cancel_expiry(job);
  if (job.extended) job.extended.edit().expires.reset();
  job.wait.edit() = {.key = key,
                     .parts = 1,
                     .mode = PartsMode::kTakeOver,
                     .waits = true,
                     .holds_key = job.extras->key_until == KeyUntil::kDone,
                     .key_is_add = !job.link};
  storage_.workflows().on_new_wait(job);
  waiting_.add(turn, job, queues_.lane(job.lane));
  storage_.write(turn, job);
}

// Finishes the job instead if it has no attempt left, or has expired.
void JobOutcomes::retry(Turn& turn, const JobPtr& job, std::optional<Millis> after) {
  Lane& lane = queues_.lane(job->lane);
  if (job->attempts >= max_attempts_of(*job, lane.queue->spec, queues_.table()->tasks()))
    return finisher_.finish(turn, job, JobState::kGivenUp);
  if (job->expired(turn.wall))
    return finisher_.cancel(turn, job, JobState::kExpired, why_ended(JobState::kExpired));
  const Backoff backoff = queues_.table()->tasks().backoff_of(job->topic, lane.queue->spec);
  const Millis pause = after.value_or(retry_delay(backoff, job->attempts, random_.unit()));
  waiting_.add_paused(turn, *job, pause);
  if (after && job->attempts == 1) lane.failed_job = 0;  // The stated time excuses one pause.
  if (job->stored()) storage_.journal().failed(turn, *job);
  ++Queues::figures_of(lane).failed;
  ++retried_;
  ++lane.queue->totals.retried;
  notifier_.notify(turn, News::kFailed, *job);
}

// False if no other worker is left, so that the outcome counts.
bool JobOutcomes::reroute(Turn& turn, const JobPtr& job, BytesView error) {
  Lane& lane = queues_.lane(job->lane);
  queues_.settle(lane);
  Millis wait{};
  if (!has_other_worker(*job, lane)) {
    // After a restart, the broken worker may simply be the first one that has connected again.
    if (storage_.numbers().of_this_view(job->number) || turn.mono >= workers_met_at_) return false;
    wait = std::chrono::ceil<Millis>(workers_met_at_ - turn.mono);
  }
  const auto worker = nodes_.worker_name(*job->consumer);
  job->error =
      fit_text("worker " + worker + " cannot run it: " + Bytes(error), limits::kErrorBytes);
  job->traceback.clear();
  job->remember_error();
  storage_.log_delivery(turn, *job, DeliveryOutcome::kRerouted);
  if (job->stored()) storage_.journal().failed(turn, *job);
  ++rerouted_;
  requeuer_.hand_back(turn, job, wait);
  return true;
}

// For an awaited job, a worker does not count if other waiting handlers hold all its places. Two
// handlers whose awaited jobs need each other's places would wait for ever.
bool JobOutcomes::has_other_worker(const Job& job, const Lane& lane) {
  std::set<std::uint64_t> lenders;
  for (const auto& [run, wait] : active_.waits().all()) {
    if (wait.awaited != job.id) continue;
    for (const auto above : active_.waits().chain_above(run)) lenders.insert(above);
  }
  const auto is_taken_by_other_waits = [&](const Window* window) {
    if (lenders.empty() || window->room_in_queue() > 0 || window->share->held == 0) return false;
    return std::ranges::all_of(active_.all(), [&](const auto& one) {
      return one.second.share != window->share ||
             (active_.waits().is_stalled(one.first) && !lenders.contains(one.first));
    });
  };
  const auto windows = waiting_.rerouted().untried(lane, {.tried = job.extended->tried});
  return !std::ranges::all_of(windows, is_taken_by_other_waits);
}

}  // namespace headrace::job
