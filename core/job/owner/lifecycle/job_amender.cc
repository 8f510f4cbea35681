#include "core/job/owner/lifecycle/job_amender.h"

#include <algorithm>

namespace headrace::job {
namespace {

// Each priority of a topic has its own clock, and a change of priority must not restart that clock.
void move_unsuccessful_runs(std::uint64_t job, const LaneSet& from, const LaneSet& to) {
  if (&from == &to) return;
  const TopicProgress::Unsuccessful& old = from.progress.failures->unsuccessful;
  if (old.jobs.contains(job) && old.successes == from.successes()) {
    to.progress.follow_successes(to.successes());
    TopicProgress::Unsuccessful& clock = to.progress.failures.edit().unsuccessful;
    clock.runs = std::max(clock.runs, old.runs);
    clock.age = std::max(clock.age, old.age);
    if (clock.looked_at == kNever) clock.looked_at = old.looked_at;
    to.progress.note_unsuccessful(job);
  }
  from.progress.on_job_left(job);
}

}  // namespace

void JobAmender::amend(Turn& turn, call::ChangeJobs call, Amended done) {
  auto numbers = std::exchange(call.numbers, {});
  std::ranges::sort(numbers);
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  const auto use = [this, call, done = std::move(done)](Turn& later, const auto& jobs) {
    auto changed = amend_all(later, call, jobs);
    // An earlier call may have made the same change, which must be on disk before this answer.
    later.batch(Level::kDisk);
    storage_.journal().touch();
    done(std::move(changed), later.after(Level::kDisk));
  };
  fetcher_.fetch_all(turn, numbers, use);
}

ChangedJobs JobAmender::amend_all(Turn& turn, const call::ChangeJobs& call,
                                  const std::vector<Result<JobPtr>>& jobs) {
  ChangedJobs result;
  const auto refuse = [&](Error why) {
    if (result.refused++ == 0) result.why = std::move(why);
  };
  std::vector<JobPtr> amended;
  for (const Result<JobPtr>& found : jobs) {
    if (!found) {
      if (found.error().code != Code::kNotFound) refuse(found.error());
      continue;
    }
    Job& job = **found;
    if (waiting_.outgoing().contains(job.number))
      refuse({Code::kUnreachable, "job " + job.id.hex() + " can't be changed now: " + kIsSent});
    // Only the outcomes of its parts end the wait of a parent.
    if (!waiting_.contains(job) || (job.waits() && !call.priority)) continue;
    ++result.count;
    const bool ends_delay = call.run_now && !job.waits() && waiting_.is_delayed(turn, job);
    if (ends_delay) waiting_.timers().end_delay(turn, job);
    if (ends_delay || call.priority.value_or(job.priority) != job.priority)
      amended.push_back(*found);
  }
  if (amended.empty()) return result;
  for (const JobPtr& job : amended) {
    if (call.priority.value_or(job->priority) != job->priority)
      job->extended.edit().priority = job->priority = *call.priority;
  }
  move_to_new_lanes(turn, amended, storage_, queues_, waiting_);
  for (const JobPtr& job : amended) {
    storage_.write(turn, *job);
    waiting_.cache().forget(job->number);
    fetcher_.on_amended(job);
  }
  waiting_.cache().wait_for_commits();
  dispatcher_.resume();
  return result;
}

void move_to_new_lanes(Turn& turn, std::span<const JobPtr> jobs, JobStorage& storage,
                       Queues& queues, WaitingJobs& waiting) {
  std::map<std::pair<LaneNumber, LaneNumber>, std::set<std::uint64_t>> queued;  // By both lanes.
  std::vector<Lane*> left;
  for (const JobPtr& job : jobs) {
    if (queues.lane(job->lane).name() == job->lane_name()) continue;
    Lane& from = *left.emplace_back(&queues.lane(job->lane));
    if (!queues.settled()) queues.settle(from);
    waiting.rerouted().return_to_lane(job->number);
    Lane& to = queues.admit(job->lane_name());
    move_unsuccessful_runs(job->number, from.lane_set, to.lane_set);
    if (job->stored() && !std::exchange(to.stored, true))
      Journal::put_lane(turn, to.number, to.name());
    if (job->waits()) {
      waiting.remove(*job);
      job->lane = to.number;
      waiting.add(turn, *job, to);
      storage.workflows().on_new_lane(*job);
    } else if (!waiting.timers().set_lane(turn, *job, to)) {
      queued[{from.number, to.number}].insert(job->number);
    }
  }
  for (auto& [lanes, numbers] : queued)
    queues.move_waiting(queues.lane(lanes.first), queues.lane(lanes.second), std::move(numbers));
  for (Lane* lane : left) queues.leave(*lane);
}

}  // namespace headrace::job
