// How jobs end, and how their runners hear of it.
#include "core/job/job_owner.h"
#include "headrace/limits.h"

namespace headrace::job {

void JobOwner::on_done(Turn& turn, const NodeId& from, Incarnation, const wire::JobDone& done) {
  warm(done.job_number + kWarmAhead);
  if (Active* active = current({done.job_number, done.token}); active && active->job->dispatch->consumer == from) {
    if (active->window != nullptr) heard(turn, *active->window);
    active->job->deliveries = active->job->dispatch->deliveries;
    active->job->started = active->job->dispatch->started;
    active->job->consumer = from;
    return accept(turn, *end_dispatch(done.job_number, Next::kElsewhere), done);
  }
  // Only the last one that was accepted gets its answer again.
  if (const auto job = unstored_.find(done.job_number)) return answer(from, done.token, job->answered == done.token, {});
  if (lookups_.waiting() >= limits::kPendingCalls) return;  // it comes again; so it does if the read fails
  lookups_.ask({.number = done.job_number},
               [this, from, token = done.token](Turn&, const Result<Lookups::Found>& found) {
                 if (found) answer(from, token, found->job && found->job->answered == token, {});
               });
}

JobPtr JobOwner::end_dispatch(std::uint64_t number, Next next) {
  Active active = std::move(active_.at(number));
  active_.erase(number);
  end_stage(active);
  active.job->dispatch.reset();
  queues_.stop(queues_.lane(active.job->lane),
               next == Next::kItsPlace ? std::optional(Place{active.place, number}) : std::nullopt);
  return std::move(active.job);
}

void JobOwner::accept(Turn& turn, Job& job, const wire::JobDone& done) {
  job.answered = done.token;
  answer(*job.consumer, done.token, true, turn.after(job.level));
  const auto kind = static_cast<JobEnd::Kind>(done.end);
  if (kind == JobEnd::Kind::kOk) {
    job.result = done.result;
    job.result_bytes = done.result.size();
    job.traceback.clear();
    return finish(turn, job, JobState::kSucceeded);
  }
  ++job.attempts;
  job.error = done.error;
  job.traceback = done.traceback;
  kind == JobEnd::Kind::kFail ? failed(turn, job, done) : finish(turn, job, JobState::kError);
}

// A word of a consumer renews the leases of all that it holds.
void JobOwner::heard(Turn& turn, Window& window) {
  window.heard = turn.mono;
  window.silent = false;
  window.sender.on_heard();
  dispatcher_.changed(window);
}

void JobOwner::failed(Turn& turn, Job& job, const wire::JobDone& done) {
  job.errors.emplace_back(done.error);
  if (job.errors.size() > limits::kErrorsKept) job.errors.erase(job.errors.begin());
  if (job.attempts >= job.max_attempts) return finish(turn, job, JobState::kGivenUp);
  const Millis pause = done.retry_after.value_or(backoff(job.attempts, random_.unit()));
  job.due = turn.wall + pause;
  job.stamp = journal_.time(turn) + pause;
  if (job.stored()) journal_.failed(turn, job);
  delay(turn, job, job.stored());
}

void JobOwner::finish(Turn& turn, Job& job, JobState state) {
  job.state = state;
  job.finished = turn.wall;
  job.due.reset();
  queues_.finish(queues_.lane(job.lane));
  job.stored() ? journal_.end(turn, job) : unstored_.end(job, turn.mono);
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
