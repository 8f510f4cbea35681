#include "core/job/owner/workers/completions.h"

namespace headrace::job {

void Completions::on_done(Turn& turn, const NodeId& from, const wire::JobDone& done,
                          const InquiryPtr& inquiry) {
  active_.prefetch(done.job_number + kWarmAhead);
  reports_.resume(turn, from, {done.job_number, done.token});
  ActiveJob* active = active_.find_current({done.job_number, done.token});
  if (active == nullptr || active->job->dispatch->consumer != from) return on_stale(from, done);
  if (active->window != nullptr) active_.leases().renew(turn, *active->window);
  measure(turn, *active, done);
  Job& job = *active->job;
  job.deliveries = job.dispatch->deliveries;
  job.started = job.dispatch->started;
  const bool has_failed = job.attempts > 0 || !job.extended->tried.empty();
  const auto failed_at = has_failed ? job.consumer : std::nullopt;
  job.consumer = from;
  if (done.cannot_run) mark_tried(job);
  Window* blamed = job.extended->ends_as ? nullptr : active->window;  // A stop is nobody's fault.
  const JobPtr ended = requeuer_.end_dispatch(done.job_number);
  accept(turn, ended, done, inquiry);
  if (blamed != nullptr) health_.count_outcome(turn, *blamed, job, done, failed_at);
}

void Completions::fail_killed(Turn& turn, const JobPtr& job, Millis exceeded_limit) {
  const auto error = time_limit_error(exceeded_limit);
  wire::JobDone done;
  done.token = job->dispatch->token;
  done.end = static_cast<std::uint8_t>(JobEnd::Kind::kFail);
  done.error = error;
  job->deliveries = job->dispatch->deliveries;
  job->started = job->dispatch->started;
  job->consumer = job->dispatch->consumer;
  accept(turn, requeuer_.end_dispatch(job->number), done);
}

void Completions::measure(const Now& now, const ActiveJob& active, const wire::JobDone& done) {
  if (static_cast<JobEnd::Kind>(done.end) == JobEnd::Kind::kHandBack) {
    if (active.window != nullptr) Dispatcher::handed_back(*active.window, now.mono);
    return;
  }
  const auto took = done.took;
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
  window.mean_run +=
      (std::max(took, Micros{1}) - window.mean_run) / (window.runs.count == 1 ? 1 : 8);
  window.last_outcome = now.mono;
  window.crowded_until = {};
}

void Completions::accept(Turn& turn, const JobPtr& job, const wire::JobDone& done,
                         const InquiryPtr& inquiry) {
  job->answered = done.token;
  acknowledge(*job->consumer, done.token, true, turn.after(job->level));
  outcomes_.apply(turn, job, done, inquiry);
}

void Completions::on_stale(const NodeId& from, const wire::JobDone& done) {
  // The owner no longer knows which window the job belonged to, but all windows share one lane.
  for (auto& [key, window] : dispatcher_.all()) {
    if (key.node == from) window.reach.on_repeated_result();
  }
  if (const auto job = storage_.memory_jobs().find(done.job_number))
    return acknowledge(from, done.token, job->answered == done.token);
  // The consumer repeats the message if it is dropped here, or if the read fails.
  if (storage_.lookups().waiting() >= limits::kPendingCalls) return;
  const auto read = [this, from, token = done.token](Turn&, const Result<Lookups::Found>& found) {
    if (found) acknowledge(from, token, found->job && found->job->answered == token);
  };
  storage_.lookups().ask({.number = done.job_number}, read);
}

void Completions::acknowledge(const NodeId& to, const wire::Token& token, bool accepted,
                              const After& after) {
  auto& ack = acks_[{to, token.life, after}];
  ack.life = token.life;
  if (!accepted) ++refused_;
  (accepted ? ack.accepted : ack.refused).push_back(token.number);
}

void Completions::end_turn(Turn& turn) {
  for (const auto& [key, ack] : acks_) {
    Bytes message;
    wire::encode(message, ack);
    turn.send(key.to, wire::Lane::kControl, std::move(message), key.after);
  }
  acks_.clear();
}

}  // namespace headrace::job
