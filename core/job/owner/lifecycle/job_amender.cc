#include "core/job/owner/lifecycle/job_amender.h"

#include <algorithm>

namespace headrace::job {
namespace {

// Each priority of a topic has its own clock, and a change of priority must not restart that clock.
void move_unsuccessful_runs(std::uint64_t job, const LaneSet& from, const LaneSet& to) {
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
  if (call.priority) set_priority(turn, amended, *call.priority);
  for (const JobPtr& job : amended) {
    storage_.write(turn, *job);
    waiting_.cache().forget(job->number);
    fetcher_.on_amended(job);
  }
  waiting_.cache().wait_for_commits();
  dispatcher_.resume();
  return result;
}

// The caller must write the jobs.
void JobAmender::set_priority(Turn& turn, const std::vector<JobPtr>& jobs, std::uint8_t priority) {
  std::map<std::pair<LaneNumber, LaneNumber>, std::set<std::uint64_t>> queued;  // By both lanes.
  std::vector<Lane*> left;
  for (const JobPtr& job : jobs) {
    if (job->priority == priority) continue;
    Lane& from = *left.emplace_back(&queues_.lane(job->lane));
    if (!queues_.settled()) queues_.settle(from);
    waiting_.rerouted().return_to_lane(job->number);
    job->extended.edit().priority = job->priority = priority;
    Lane& to = queues_.admit(job->lane_name());
    move_unsuccessful_runs(job->number, from.lane_set, to.lane_set);
    if (job->stored() && !std::exchange(to.stored, true))
      Journal::put_lane(turn, to.number, to.name());
    if (job->waits()) {
      waiting_.remove(*job);
      job->lane = to.number;
      waiting_.add(turn, *job, to);
      storage_.workflows().on_new_lane(*job);
    } else if (!waiting_.timers().set_lane(turn, *job, to)) {
      queued[{from.number, to.number}].insert(job->number);
    }
  }
  for (auto& [lanes, numbers] : queued)
    queues_.move_waiting(queues_.lane(lanes.first), queues_.lane(lanes.second), std::move(numbers));
  for (Lane* lane : left) queues_.leave(*lane);
}

}  // namespace headrace::job
