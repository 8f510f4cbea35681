// What an owner needs, beside job_travel.cc, to move its whole store while some jobs still run:
// places that are taken at another owner, unique keys without their jobs, and failed jobs.
#include <algorithm>

#include "core/job/job_owner.h"

namespace headrace::job {

std::vector<RunningJob> JobOwner::running_jobs(const Queue& queue) {
  std::vector<RunningJob> jobs;
  for (const auto& [number, active] : active_) {
    const Lane& lane = queues_.lane(active.job->lane);
    if (lane.queue != &queue) continue;
    const Waits::Wait* wait = waits_.find(number);
    jobs.push_back({.number = number,
                    .id = active.job->id,
                    .limited = is_limited(lane),
                    .grouped = lane.in != nullptr,
                    .group = std::string(lane.in ? lane.in->group->name : ""),
                    .lends = wait != nullptr && wait->absent});
  }
  std::ranges::sort(jobs, {}, &RunningJob::number);
  return jobs;
}

// The number of a job that waits for its retry is not known, so each such job counts.
bool JobOwner::has_grouped_jobs_below(const Queue& queue, std::uint64_t number) {
  std::map<std::string, std::uint64_t, std::less<>> running;
  for (const RunningJob& job : running_jobs(queue)) {
    if (job.grouped && job.number < number) return true;
    if (job.grouped) ++running[job.group];
  }
  return std::ranges::any_of(queue.groups, [&](const auto& one) {
    const auto& [name, group] = one;
    return group.busy > (running.contains(name) ? running.at(name) : 0) ||
           (!group.heads.empty() && group.heads.begin()->first.job < number);
  });
}

void JobOwner::forget_keys(Turn& turn, const std::vector<TravellingKey>& keys) {
  for (const TravellingKey& key : keys) unique_.forget(key.name, key.holder);
  journal_.flush(turn);
}

JobOwner::Failures JobOwner::failures(const Now& now) {
  journal_.chapters().horizon(journal_.time(now));  // Drops the jobs that are past their retention.
  return {journal_.chapters().history().unhandled(), counts_.failed};
}

void JobOwner::settle_failures(Turn& turn, const std::vector<JobPtr>& sent, const NodeId& taker) {
  sent_failures_.clear();
  if (taker.is_zero()) return;
  for (const JobPtr& job : sent) {
    if (!is_shown(turn, *job)) continue;
    job->course.edit().moved = true;
    job->course.edit().travel = {taker};
    journal_.remove(turn, *job);
    journal_.chapters().tombstones().add(chapter_of(job->number), time(turn) + kIdKept);
    tell_seekers(job);
  }
  journal_.flush(turn);
}

// The job's first owner has reported the failure, so this owner tells nobody.
void JobOwner::take_in_failure(Turn& turn, Job& job) {
  job.stamp = journal_.chapters().next_stamp(time(turn));
  job.result_bytes = 0;
  ids_.added(job.id);
  journal_.add(turn, job);
}

}  // namespace headrace::job
