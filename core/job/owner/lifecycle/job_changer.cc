#include "core/job/owner/lifecycle/job_changer.h"

#include "core/job_store/add_again.h"
#include "headrace/limits/fields.h"

namespace headrace::job {
namespace {

using How = call::ChangeJobs::How;

constexpr Millis kRecalledWithin{2000};  // A job that comes back later had begun.

NewJob retry_of(const Job& job) {
  NewJob again = to_add_again(job);
  JobExtras& extras = again.extras.edit();
  extras.retry_of = job.id;
  extras.expires.reset();
  // The old job still holds a key with a window, so the retry would count as its duplicate.
  if (std::exchange(extras.unique_for, {}) != Millis{}) extras.unique.clear();
  return again;
}

// The copy of an unsuccessful job takes that job's place. An error handler runs only once.
WorkflowStep step_of_retry(const Job& job) {
  WorkflowStep step{*job.link};
  step.link.root = job.root();
  step.link.error_key = {};
  ++step.link.copy;
  if (job.wait) step.wait = PartsWait{job.wait->key, job.wait->parts, job.wait->mode, true};
  return step;
}

bool is_root_of_open_workflow(const WorkflowTable& table, const Job& job) {
  const auto* parent =
      job.wait && job.link->key.is_zero() ? table.find_parent(job.number) : nullptr;
  return parent != nullptr && table.find(parent->key)->outcomes.finished() < parent->parts;
}

}  // namespace

void JobChanger::change(Turn& turn, const call::ChangeJobs& call, const AddedBy& by, Changed done) {
  struct Change {
    ChangedJobs result;
    std::size_t open;
    Changed done;
  };
  if (call.numbers.empty()) return done({}, {});
  const auto all = std::make_shared<Change>(Change{{}, call.numbers.size(), std::move(done)});
  std::optional<WallTime> kill_at;
  if (call.kill_after) kill_at = turn.wall + bounded_millis(*call.kill_after);
  all->result.knows_kills = kill_at.has_value();
  const auto use = [this, all, how = call.how, kill_at, by](Turn& later,
                                                            const Result<JobPtr>& job) {
    const bool ends_root =
        job && how != How::kRetry && is_root_of_open_workflow(storage_.workflows(), **job);
    const auto changed =
        job.and_then([&](const JobPtr& one) { return change_one(later, one, how, kill_at, by); });
    ChangedJobs& result = all->result;
    if (changed) {
      result.count += *changed ? 1U : 0U;
      if (const auto& id = (*job)->extended->retried_as; id && how == How::kRetry)
        result.ids.push_back(*id);
      if (ends_root && (*changed || is_terminal((*job)->state)))
        result.open_workflows.push_back((*job)->root());
    } else if (!job && job.error().code == Code::kNotFound && how != How::kRetry) {
      result.count += how == How::kErase ? 1U : 0U;
    } else if (result.refused++ == 0) {
      result.why = changed.error();
    }
    if (--all->open > 0) return;
    later.batch(Level::kDisk);
    storage_.journal().touch();
    all->done(std::move(result), later.after(Level::kDisk));
  };
  for (const auto number : call.numbers) fetcher_.fetch(turn, number, use, call.how == How::kRetry);
}

void JobChanger::give_way(const JobId& id, std::function<void()> done) {
  const auto use = [this, done](Turn& turn, const Result<JobPtr>& job) {
    if (job && (*job)->adder.node.is_zero() && waiting_.contains(**job)) {
      (*job)->extended.edit().gives_way = true;
      finisher_.cancel_waiting(turn, *job, JobState::kDropped, kGaveWay);
    } else if (job && (*job)->adder.node.is_zero() && (*job)->dispatch) {
      (*job)->extended.edit().gives_way = true;
      storage_.write(turn, **job);
    }
    done();
  };
  storage_.lookups().ask(
      {Lookups::Depth::kContents, 0, id},
      [this, use, done = std::move(done)](Turn& turn, const Result<Lookups::Found>& found) {
        found && found->job ? fetcher_.fetch(turn, found->job->number, use) : done();
      });
}

// Returns whether the job is, or will be, in the requested state.
Result<bool> JobChanger::change_one(Turn& turn, const JobPtr& job, How how,
                                    std::optional<WallTime> kill_at, const AddedBy& by) {
  if (outgoing_.contains_failure(job->number))
    return fail(Code::kUnreachable, "job " + job->id.hex() + " can't be changed now: " + kIsSent);
  if (how == How::kRetry) return retry(turn, job, by).map([] { return true; });
  if (how == How::kErase) {
    if (is_terminal(job->state)) erase(turn, job);
    return is_terminal(job->state);
  }
  const auto state = how == How::kStop ? JobState::kStopped : JobState::kDropped;
  if (is_terminal(job->state)) return job->state == state;
  if (outgoing_.contains(job->number))
    return fail(Code::kUnreachable, "job " + job->id.hex() + " can't be changed now: " + kIsSent);
  if (waiting_.contains(*job)) {
    const char* why = how == How::kDropWaiting ? "its queue was purged" : why_ended(state);
    finisher_.cancel_waiting(turn, job, state, why);
    return true;
  }
  if (how == How::kDropWaiting) return drop_unless_begun(turn, active_.at(job->number));
  return stop_run(turn, active_.at(job->number), state, kill_at).map([] { return true; });
}

// Returns false if only the consumer knows whether the job has begun.
bool JobChanger::drop_unless_begun(Turn& turn, ActiveJob& active) {
  active.purged_until = turn.mono + kRecalledWithin;
  if (!active.may_run) {
    requeuer_.requeue(turn, active.job->number);
    return true;
  }
  if (active.window != nullptr && active.window->outdated < active.job->dispatch->token.number)
    Dispatcher::recall_all(turn, *active.window);
  return false;
}

// The job stays ACTIVE, and keeps its place, for as long as its handler may run.
Result<void> JobChanger::stop_run(Turn& turn, ActiveJob& active, JobState state,
                                  std::optional<WallTime> kill_at) {
  Job& job = *active.job;
  if (kill_at && active.may_run) {
    const auto earlier = job.extended->kill_at;
    if (auto able = earlier ? Result<void>{} : nodes_.check_kill(job, active.window); !able)
      return able;
    job.extended.edit().kill_at = std::min(*kill_at, earlier.value_or(*kill_at));
  }
  job.extended.edit().ends_as = state;
  if (active.may_run) {
    storage_.write(turn, job);
    active_.repeat_order(turn, job.number);
  } else {
    requeuer_.requeue(turn, job.number);
  }
  return {};
}

void JobChanger::erase(Turn& turn, const JobPtr& job) {
  if (!job->extras->unique.empty()) storage_.unique_keys().release(*job);
  storage_.workflows().on_removed(job->number);
  job->stored() ? storage_.journal().remove(turn, *job) : storage_.memory_jobs().remove(*job);
  fetcher_.on_changed(job);
  notifier_.notify(turn, News::kRemoved, *job);
}

Result<void> JobChanger::retry(Turn& turn, const JobPtr& job, const AddedBy& by) {
  if (job->extended->retried_as) return {};
  const auto refuse = [&](const std::string& why) {
    return fail(Code::kInvalid, "cannot retry job " + job->id.hex() + ": " + why);
  };
  if (!is_terminal(job->state)) return refuse("it has not finished; wait for it, or stop it first");
  const bool succeeded = job->state == JobState::kSucceeded;
  if (succeeded && job->wait)
    return refuse(
        "the outcomes of its parts were deleted when it succeeded; add the workflow again");
  if (job->payload.size() < job->payload_bytes)
    return refuse(
        "its payload was deleted when the job finished; add a new job with the same payload");
  const auto* holder =
      storage_.unique_keys().find(UniqueKeys::name_of(job->topic, job->extras->unique), turn);
  if (holder != nullptr && holder->id != job->id)
    return refuse("job " + holder->id.hex() + " now holds its unique key");
  std::vector<NewJob> again{retry_of(*job)};
  if (job->in_workflow() && !succeeded) again.front().step.edit() = step_of_retry(*job);
  if (queues_.table()->find(job->extras->queue) == nullptr)
    again.front().extras.edit().queue.clear();
  if (auto valid = check_new(again); !valid) return valid;
  const AdderNames& origin = job->adder.names ? *job->adder.names : *by.names;
  const auto added =
      admission_.admit(turn, {std::move(again), by.with(origin.credential, origin.tenant)});
  if (!added) return fail(added.error());
  job->stored() ? storage_.journal().segments().retried(*job) : storage_.memory_jobs().handle(*job);
  job->extended.edit().retried_as = added->ids.front();
  if (job->in_workflow()) storage_.workflows().on_retried(turn, *job, added->ids.front());
  storage_.write(turn, *job);
  fetcher_.on_changed(job);
  return {};
}

void JobChanger::expire(Turn& turn, std::uint64_t number) {
  fetcher_.fetch(turn, number, [this](Turn& later, const Result<JobPtr>& job) {
    if (job && waiting_.contains(**job)) finisher_.expire(later, *job);
  });
}

void JobChanger::drop_oldest(Turn& turn) {
  if (fetching_ > 0 || !queues_.table()->shapes_adds() || turn.mono < paused_until_) return;
  if (queues_.reshaping()) return;
  const auto is_outgoing = [this](std::uint64_t number) { return outgoing_.contains(number); };
  for (const Queue& queue : queues_.all()) {
    const auto excess = std::min(excess_of(queue), limits::kChangedJobs);
    if (excess == 0) continue;
    for (const auto number : Queues::oldest(queue, excess, is_outgoing)) {
      ++fetching_;
      fetcher_.fetch(turn, number, [this, &queue](Turn& later, const Result<JobPtr>& job) {
        drop(later, queue, job);
      });
    }
  }
}

void JobChanger::drop(Turn& turn, const Queue& queue, const Result<JobPtr>& job) {
  --fetching_;
  if (job ? outgoing_.contains((*job)->number) : job.error().code != Code::kNotFound)
    paused_until_ = turn.mono + Millis{1000};
  // A job that is delayed now has run while it was being read.
  if (!job || !waiting_.is_ready(turn, **job) || excess_of(queue) == 0) return;
  finisher_.cancel_waiting(
      turn, *job, JobState::kDropped,
      "it was the oldest in queue " + queue.spec.name + ", which was longer than its max_length");
}

// Outgoing jobs cannot be dropped. They count only up to the size of a transfer batch that is
// packed under this max_length, so that the newest jobs always have room.
std::uint64_t JobChanger::excess_of(const Queue& queue) const {
  const auto most = queue.spec.max_length;
  if (!queue.spec.drop_oldest || queue.waiting <= most) return 0;
  std::uint64_t sent = 0;
  for (const auto& [lane, jobs] : outgoing_.count_by_lane())
    sent += queues_.lane(lane).queue == &queue ? jobs : 0;
  const auto uncounted = sent - std::min(sent, most / 4);
  return queue.waiting - std::min(queue.waiting, most + uncounted);
}

}  // namespace headrace::job
