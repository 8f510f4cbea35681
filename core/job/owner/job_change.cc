// Jobs that are stopped, removed or retried, wherever on their way they are.
#include "core/job/owner/job_owner.h"
#include "core/job_store/add_again.h"

namespace headrace::job {
namespace {

using How = call::ChangeJobs::How;

constexpr Millis kRecalledWithin{2000};  // what comes back later had begun

NewJob new_life_of(const Job& job) {
  NewJob again = to_add_again(job);
  JobExtras& extras = again.extras.edit();
  extras.retry_of = job.id;
  extras.expires.reset();
  if (std::exchange(extras.unique_for, {}) != Millis{})
    extras.unique.clear();  // or it would meet itself
  return again;
}

}  // namespace

// While it is being read the job goes on: then what memory has of it counts.
void JobOwner::seize(Turn& turn, std::uint64_t number, bool payload, Seized use) {
  if (const auto job = memory_jobs_.find(number)) return use(turn, job);
  ++sought_[number].seekers;
  Lookups::Done done = [this, number, use = std::move(use)](Turn& later,
                                                            const Result<Lookups::Found>& found) {
    JobPtr job = sought_.at(number).newest;
    if (--sought_.at(number).seekers == 0) sought_.erase(number);
    if (const auto at = active_.find(number); at != active_.end())
      return use(later, JobPtr(at->second.job));
    if (!found) return use(later, fail(found.error()));
    if (!found->job || !is_shown(later, job ? *job : *found->job))
      return use(later,
                 fail(Code::kNotFound, "the job was removed, or its retention period is over"));
    if (!job) return use(later, found->job);
    job->params = std::move(found->job->params);
    job->payload = std::move(found->job->payload);
    job->params_dropped = false;
    use(later, job);
  };
  lookups_.ask({.depth = Lookups::Depth::kContents, .number = number, .payload = payload},
               std::move(done));
}

void JobOwner::tell_seekers(const JobPtr& changed) {
  if (changed_while_packing_) changed_while_packing_->insert(changed->number);
  if (!lapsed_.empty()) lapsed_.erase(changed->number);
  if (!waits_.empty()) waits_.on_changed(changed->number);
  if (sought_.empty()) return;
  if (const auto at = sought_.find(changed->number); at != sought_.end())
    at.value().newest = changed;
}

void JobOwner::change(Turn& turn, const call::ChangeJobs& call, AddedBy by, Changed done) {
  struct Change {
    ChangedJobs result;
    std::size_t open;
    Changed done;
  };
  if (call.numbers.empty()) return done({}, {});
  const auto all = std::make_shared<Change>(Change{{}, call.numbers.size(), std::move(done)});
  const Seized use = [this, all, how = call.how, by](Turn& later, const Result<JobPtr>& job) {
    const auto changed =
        job.and_then([&](const JobPtr& one) { return change_one(later, one, how, by); });
    ChangedJobs& result = all->result;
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
    journal_.touch();
    all->done(std::move(result), later.after(Level::kDisk));
  };
  for (const auto number : call.numbers) seize(turn, number, call.how == How::kRetry, use);
}

void JobOwner::give_way(const JobId& id, std::function<void()> done) {
  const Seized use = [this, done](Turn& turn, const Result<JobPtr>& job) {
    if (job && (*job)->adder.node.is_zero() && waits(**job)) {
      end_waiting(turn, *job, JobState::kDropped, kGaveWay);
    } else if (job && (*job)->adder.node.is_zero() && (*job)->dispatch) {
      (*job)->extended.edit().gives_way = true;
      record(turn, **job);
    }
    done();
  };
  lookups_.ask(
      {Lookups::Depth::kContents, 0, id},
      [this, use, done = std::move(done)](Turn& turn, const Result<Lookups::Found>& found) {
        found && found->job ? seize(turn, found->job->number, false, use) : done();
      });
}

// Whether it is as was asked, then.
Result<bool> JobOwner::change_one(Turn& turn, const JobPtr& job, How how, AddedBy by) {
  if (sent_failures_.contains(job->number))
    return fail(Code::kUnreachable, "job " + job->id.hex() + " can't be changed now: " + kIsSent);
  if (how == How::kRetry) return retry(turn, job, by).map([] { return true; });
  if (how == How::kErase) {
    if (is_terminal(job->state)) erase(turn, job);
    return is_terminal(job->state);
  }
  const auto state = how == How::kStop ? JobState::kStopped : JobState::kDropped;
  if (is_terminal(job->state)) return job->state == state;
  if (sent_.contains(job->number))
    return fail(Code::kUnreachable, "job " + job->id.hex() + " can't be changed now: " + kIsSent);
  if (waits(*job)) {
    end_waiting(turn, job, state,
                how == How::kDropWaiting ? "its queue was purged" : why_ended(state));
    return true;
  }
  if (how == How::kDropWaiting) return drop_unless_begun(turn, active_.at(job->number));
  stop_run(turn, active_.at(job->number), state);
  return true;
}

// False: only its consumer knows.
bool JobOwner::drop_unless_begun(Turn& turn, Active& active) {
  active.purged_until = turn.mono + kRecalledWithin;
  if (!active.may_run) {
    take_back(turn, active.job->number);
    return true;
  }
  if (active.window != nullptr && active.window->outdated < active.job->dispatch->token.number)
    Dispatcher::recall_all(turn, *active.window);
  return false;
}

void JobOwner::end_waiting(Turn& turn, const JobPtr& job, JobState state, std::string why) {
  at_hand_.forget(job->number);
  if (!undelay(*job)) queues_.remove(queues_.lane(job->lane), job->number);
  cancel(turn, job, state, std::move(why));
  dispatcher_.resume();  // it may have been what a ready set waited for
}

void JobOwner::erase(Turn& turn, const JobPtr& job) {
  if (!job->extras->unique.empty()) unique_.release(*job);
  job->stored() ? journal_.remove(turn, *job) : memory_jobs_.remove(*job);
  tell_seekers(job);
  notify(turn, News::kRemoved, *job);
}

Result<void> JobOwner::retry(Turn& turn, const JobPtr& job, AddedBy by) {
  if (job->extended->retried_as) return {};
  if (!is_terminal(job->state))
    return fail(Code::kInvalid, "cannot retry job " + job->id.hex() +
                                    ": it has not finished; wait for it, or stop it first");
  if (job->payload.size() < job->payload_bytes) {
    return fail(
        Code::kInvalid,
        "cannot retry job " + job->id.hex() +
            ": its payload was deleted when the job finished; add a new job with the same payload");
  }
  const auto* holder = unique_.find(UniqueKeys::name_of(job->topic, job->extras->unique), turn);
  if (holder != nullptr && holder->id != job->id) {
    return fail(Code::kInvalid, "cannot retry job " + job->id.hex() + ": job " + holder->id.hex() +
                                    " now holds its unique key");
  }
  std::vector<NewJob> again{new_life_of(*job)};
  if (queues_.table()->find(job->extras->queue) == nullptr)
    again.front().extras.edit().queue.clear();
  const auto added = check_new(again).and_then([&] { return admit(turn, {std::move(again), by}); });
  if (!added) return fail(added.error());
  job->stored() ? journal_.segments().retried(*job) : memory_jobs_.handle(*job);
  job->extended.edit().retried_as = added->ids.front();
  record(turn, *job);
  tell_seekers(job);
  return {};
}

}  // namespace headrace::job
