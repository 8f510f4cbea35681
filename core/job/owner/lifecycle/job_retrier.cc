#include "core/job/owner/lifecycle/job_retrier.h"

#include "core/job/owner/lifecycle/job_finisher.h"
#include "core/job/owner/lifecycle/later_successes.h"
#include "core/job/owner/lifecycle/task_keys.h"
#include "core/job_store/add_again.h"

namespace headrace::job {

// The copy of an unsuccessful job takes that job's place. An error handler runs only once.
WorkflowStep JobRetrier::step_of_copy(const Now& now, const Job& job) {
  WorkflowStep step{*job.link};
  WorkflowLink& link = step.link;
  link.root = job.root();
  link.add = job.add();
  link.error_key = {};
  ++link.copy;
  for (auto& later = link.later_deadlines; !later.empty() && link.deadline <= now.wall;
       later.pop_back())
    link.deadline = WallTime{Micros{later.back()}};
  if (link.deadline <= now.wall) link.deadline.reset();
  if (job.wait) step.wait = job.wait->renewed();

  // A part that has nothing to do with a stop stays in the run of its workflow.
  const FactKind cause = job.extended->stop_cause;
  FactTable& facts = storage_.workflows().facts();
  link.run = facts.uncovered_run(job);
  if (link.key.is_zero() || cause == FactKind::kStopped) {
    const auto finished = run_at(job.finished.value_or(now.wall));
    link.run = std::max({link.run, finished, facts.current_run(now, job.first_root())}) + 1;
  } else if (cause != FactKind::kNone || link.stops_siblings()) {
    link.run = std::max(link.run, job.run() + 1);
  }
  return step;
}

// Whether the copy of `job` can have the job's key with a window, without being dropped as a
// duplicate. A queue's former home still has the keys that it has sent to the new home.
bool JobRetrier::may_take_key(const Job& job, bool holds_key) {
  if (!holds_key)
    return job.state != JobState::kSucceeded && job.extras->unique_after == UniqueAfter::kSuccess;
  const Queue& queue = queues_.of(queues_.table()->of(job.topic, job.extras->queue));
  if (!queue.spec.cluster || queue.halted.empty()) return true;
  // The home passes a key only from the job that was retried, and may not know an unstarted copy.
  return !job.extras->retry_of || job.deliveries > 0;
}

Result<NewJob> JobRetrier::copy_of(const Now& now, const Job& stored) {
  const JobPtr keyed = with_late_keys(stored, queues_.table()->tasks());
  const Job& job = keyed ? *keyed : stored;
  const auto refuse = [&](const std::string& why) {
    return fail(Code::kInvalid, "cannot retry job " + job.id.hex() + ": " + why);
  };
  if (!is_terminal(job.state)) return refuse("it has not finished; wait for it, or stop it first");
  const bool succeeded = job.state == JobState::kSucceeded;
  if (succeeded && job.wait)
    return refuse(
        "the outcomes of its parts were deleted when it succeeded; add the workflow again");
  if (job.wait && job.extended->stop_cause == FactKind::kDuplicate)
    return refuse("it was a duplicate, so its parts were deleted; add the workflow again");
  if (job.payload.size() < job.payload_bytes)
    return refuse(
        "its payload was deleted when the job finished; add a new job with the same payload");
  if (!job.extended->done_by.is_zero()) return fail(work_is_done(job.id, job.extended->done_by));
  const auto holder =
      storage_.unique_keys().find(UniqueKeys::name_of(job.topic, job.extras->unique), now);
  if (holder && holder->id != job.id) return fail(key_is_held(job, holder->id));
  NewJob copy = to_add_again(job);
  copy.not_before = job.extended->unreached_start;
  JobExtras& extras = copy.extras.edit();
  extras.retry_of = job.id;
  extras.expires = extras.deadline = std::nullopt;
  extras.deadline_in = {};
  extras.request_digest.clear();
  if (extras.unique_for != Millis{}) {
    // The copy takes over the rest of the window, so that a duplicate add returns the copy.
    extras.unique_for = key_is_held_for(job, now.wall);
    if (extras.unique_for != Millis{} && !may_take_key(job, holder.has_value())) {
      extras.unique.clear();
      extras.unique_for = {};
    }
    if (extras.unique_for == Millis{}) extras.unique_after = JobExtras{}.unique_after;
  }
  if (queues_.table()->find(extras.queue) == nullptr) extras.queue.clear();
  if (job.in_workflow() && !succeeded) copy.step.edit() = step_of_copy(now, job);
  return check_new(copy).map([&] { return std::move(copy); });
}

bool JobRetrier::is_key_taken(const Job& job) {
  const Queue& queue = queues_.of(queues_.table()->of(job.topic, job.extras->queue));
  const auto name = group_name(queue.spec.shape.type, job.topic, job.extras->key);
  const Group* group = name ? queue.groups_by_name.find(*name) : nullptr;
  return group != nullptr && group->busy >= std::max<std::uint64_t>(queue.spec.shape.per_key, 1);
}

Result<void> JobRetrier::check(const Now& now, const Job& job, std::uint64_t room,
                               ChangedJobs& result) {
  if (job.extended->retried_as) return {};
  if (job.waits() && job.extended->ends_as) return fail(Code::kTimeout, "the job is being stopped");
  auto copy = copy_of(now, job);
  if (!copy) return fail(copy.error());
  WorkflowTable& table = storage_.workflows();
  const auto* parent = table.find_parent(job.number);
  const FactKind past = job.extended->stop_cause, present = table.facts().cause_of_stop(now, job);
  const bool was_stopped = past != FactKind::kNone || present != FactKind::kNone;
  const auto outcomes =
      parent != nullptr ? table.find(parent->key)->outcomes.size() : job.wait->parts;
  // The outcomes of a parent that has failed may still be following the parent to this owner.
  const auto needed = was_stopped ? job.wait->parts : job.wait->succeeded + job.wait->unsuccessful;
  if (outcomes < needed)
    return fail(Code::kTimeout, "parts of job " + job.id.hex() + " are being stopped");
  if (job.wait->holds_key && is_key_taken(job)) {
    return fail(
        Code::kInvalid,
        "cannot retry job " + job.id.hex() +
            " while another job holds its ordering key; wait for that job, or add this job again");
  }
  result.was_stopped |= past == FactKind::kStopped || present == FactKind::kStopped;
  result.has_open_parts |= outcomes < job.wait->parts;
  result.next_run = std::max(result.next_run, copy->step->link.run);
  return admission_.check_copies(*copy, room);
}

Result<void> JobRetrier::retry(Turn& turn, const JobPtr& job, const AddedBy& by,
                               std::uint64_t run) {
  if (job->extended->retried_as) return {};
  auto copy = copy_of(turn, *job);
  if (!copy) return fail(copy.error());
  if (run != 0 && copy->step) copy->step.edit().link.run = run;
  // A checked retry passes the limits, but the owner may have retired since the check.
  auto accepted = run != 0 ? admission_.check_copies(*copy, 0) : Result<void>{};
  if (!accepted && accepted.error().code != Code::kFull) return accepted;
  const AdderNames& origin = job->adder.names ? *job->adder.names : *by.names;
  const auto added = admission_.admit(
      turn,
      {{std::move(*copy)}, by.with(origin.credential, origin.tenant), run != 0 ? job->number : 0});
  if (!added) return fail(added.error());
  storage_.mark_retried(turn, *job, added->ids.front());
  if (job->in_workflow()) storage_.workflows().on_retried(*job, added->ids.front());
  storage_.write(turn, *job);
  fetcher_.on_changed(job);
  return {};
}

}  // namespace headrace::job
