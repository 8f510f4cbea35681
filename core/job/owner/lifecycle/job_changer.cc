#include "core/job/owner/lifecycle/job_changer.h"

#include "core/job/owner/lifecycle/later_successes.h"
#include "headrace/limits/fields.h"

namespace headrace::job {
namespace {

using How = call::ChangeJobs::How;

constexpr Millis kRecalledWithin{2000};  // A job that comes back later had begun.

tl::unexpected<Error> refuse_frozen(const Job& job) {
  return fail(Code::kUnreachable, "job " + job.id.hex() + " can't be changed now: " + kIsSent);
}

bool is_root_of_open_workflow(const WorkflowTable& table, const Job& job) {
  const auto* parent =
      job.wait && job.link->key.is_zero() ? table.find_parent(job.number) : nullptr;
  return parent != nullptr && table.find(parent->key)->outcomes.finished() < parent->parts;
}

}  // namespace

void JobChanger::change(Turn& turn, const call::ChangeJobs& call, const AddedBy& by, Changed done) {
  std::optional<WallTime> kill_at;
  if (call.kill_after) kill_at = turn.wall + bounded_millis(*call.kill_after);
  const bool is_full_page = call.numbers.size() == limits::kChangedJobs;
  const auto one = [this, how = call.how, kill_after = call.kill_after, kill_at, by, is_full_page](
                       Turn& later, const JobPtr& job, ChangedJobs& result) -> Result<bool> {
    if (is_full_page) storage_.workflows().facts().postpone_release(later, *job);
    const bool is_stored = store_stop(later, job, how, kill_after);
    if (is_stored) result.stored_stops.push_back(job->first_root());
    if (is_stored && how == How::kStop && job->holds_key() && !outgoing_.contains(job->number))
      return obey_stop(later, job, {}).map([] { return true; });
    // The stop follows a root that is on its way to another owner.
    if (is_stored && outgoing_.contains(job->number)) return true;
    return change_one(later, job, how, kill_at, by);
  };
  if (call.how == How::kRetry) return retry_each(turn, call.numbers, one, std::move(done));
  change_each(turn, call.numbers, call.how, one, std::move(done));
}

// Returns whether the caller should confirm the stop. A running root that the call leaves alone gets
// no stop.
bool JobChanger::store_stop(Turn& turn, const JobPtr& root, How how,
                            std::optional<std::uint64_t> kill_after) {
  FactTable& facts = storage_.workflows().facts();
  if (how == How::kRetry || !root->is_root() || root->extended->retried_as) return false;
  // The next owner would end the root as STOPPED, so a removal must wait for the transfer.
  if (how != How::kStop && outgoing_.contains(root->number)) return false;
  if (how == How::kErase && (!is_terminal(root->state) || !facts.covering(*root).empty()))
    return false;
  if (const ActiveJob* active = active_.find(root->number);
      active != nullptr && active->may_run &&
      (how == How::kDropWaiting || (kill_after && !nodes_.check_kill(*root, active->window))))
    return false;
  WorkflowFact stop = facts.stop_of(*root);
  stop.kill_after = kill_after;
  facts.request_stop(turn, stop);
  const bool is_open = is_root_of_open_workflow(storage_.workflows(), *root);
  if (root->extended->stop_cause == FactKind::kNone && is_open &&
      !outgoing_.contains(root->number)) {
    root->extended.edit().stop_cause = FactKind::kStopped;  // A retry must wait for the parts.
    if (is_terminal(root->state)) {
      storage_.write(turn, *root);
      fetcher_.on_changed(root);
    }
  }
  return how != How::kErase && root->state != JobState::kSucceeded;
}

Result<void> JobChanger::obey_stop(Turn& turn, const JobPtr& job,
                                   std::optional<std::uint64_t> kill_after) {
  ActiveJob* active = active_.find(job->number);
  // The job's lost worker may still run it.
  if (active == nullptr && kill_after && job->extended->lapsed.token != wire::Token{})
    job->extended.edit().kill_at = turn.wall + bounded_millis(*kill_after);
  if (active == nullptr && !finisher_.end_if_stopped(turn, job)) {
    storage_.write(turn, *job);
    fetcher_.on_amended(job);
  }
  if (active == nullptr || (job->extended->ends_as && !kill_after)) return {};
  finisher_.mark_if_stopped(turn, *job);
  const JobState state = job->extended->ends_as.value_or(JobState::kStopped);
  if (!kill_after) return stop_run(turn, *active, state, {});
  auto killed = stop_run(turn, *active, state, turn.wall + bounded_millis(*kill_after));
  return killed ? killed : stop_run(turn, *active, state, {}).and_then([&] { return killed; });
}

void JobChanger::retry(Turn& turn, const call::RetryStep& call, const AddedBy& by, Changed done) {
  const auto one = [this, run = call.run, room = call.room, by](
                       Turn& later, const JobPtr& job, ChangedJobs& result) -> Result<bool> {
    if (outgoing_.contains_finished(job->number)) return refuse_frozen(*job);
    if (run != 0) return retrier_.retry(later, job, by, run).map([] { return true; });
    return retrier_.check(later, *job, room, result).map([] { return true; });
  };
  // The step with a run follows a check, and must not leave the workflow half retried.
  if (call.run == 0) return retry_each(turn, call.numbers, one, std::move(done));
  change_each(turn, call.numbers, How::kRetry, one, std::move(done));
}

void JobChanger::retry_each(Turn& turn, const std::vector<std::uint64_t>& numbers, ChangeOne retry,
                            Changed done) {
  auto go_on = [this, numbers, retry = std::move(retry), done = std::move(done)](
                   Turn& next, RetryRefusals refusals) {
    auto one = [retry, refusals = std::move(refusals)](Turn& later, const JobPtr& job,
                                                       ChangedJobs& result) -> Result<bool> {
      const auto refusal = refusals.find(job->number);
      return refusal != refusals.end() ? fail(refusal->second) : retry(later, job, result);
    };
    change_each(next, numbers, How::kRetry, std::move(one), done);
  };
  find_later_successes(turn, storage_, fetcher_, numbers, std::move(go_on));
}

void JobChanger::change_each(Turn& turn, const std::vector<std::uint64_t>& numbers, How how,
                             ChangeOne change, Changed done) {
  struct Change {
    ChangedJobs result;
    std::size_t open;
    ChangeOne change;
    Changed done;
  };
  if (numbers.empty()) return done({}, {});
  const auto all =
      std::make_shared<Change>(Change{{}, numbers.size(), std::move(change), std::move(done)});
  const auto use = [this, all, how](Turn& later, const Result<JobPtr>& job) {
    ChangedJobs& result = all->result;
    const auto changed =
        job.and_then([&](const JobPtr& one) { return all->change(later, one, result); });
    if (changed) {
      result.count += *changed ? 1U : 0U;
      if (const auto& id = (*job)->extended->retried_as; id && how == How::kRetry)
        result.ids.push_back(*id);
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
  for (const auto number : numbers) fetcher_.fetch(turn, number, use, how == How::kRetry);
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
  if (outgoing_.contains_finished(job->number)) return refuse_frozen(*job);
  if (how == How::kRetry) return retrier_.retry(turn, job, by).map([] { return true; });
  if (how == How::kErase) {
    if (is_terminal(job->state)) erase(turn, job);
    return is_terminal(job->state);
  }
  const auto state = how == How::kStop ? JobState::kStopped : JobState::kDropped;
  if (is_terminal(job->state)) return job->state == state;
  if (outgoing_.contains(job->number)) return refuse_frozen(*job);
  if (waiting_.contains(*job)) {
    const char* why = how == How::kDropWaiting ? "its queue was purged" : why_ended(state);
    // The job's lost worker may still run it.
    if (kill_at && job->extended->lapsed.token != wire::Token{})
      job->extended.edit().kill_at = kill_at;
    finisher_.cancel_waiting(turn, job, state, why);
    return true;
  }
  if (how == How::kDropWaiting) return drop_unless_begun(turn, active_.at(job->number));
  if (job->extended->stop_cause == FactKind::kDeadline) job->extended.edit().was_told_to_end = true;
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
  // The work of a succeeded job stays done, so its key lasts for the rest of its window.
  if (!job->extras->unique.empty() && job->state != JobState::kSucceeded)
    storage_.unique_keys().release(*job);
  storage_.workflows().on_removed(job->number);
  job->stored() ? storage_.journal().remove(turn, *job) : storage_.memory_jobs().remove(*job);
  fetcher_.on_changed(job);
  notifier_.notify(turn, News::kRemoved, *job);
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
  queues_.lane((*job)->lane).lane_set.progress.has_lost_job = true;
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
