// What an owner needs, beside job_travel.cc, to move its whole store while some jobs still run:
// places that are taken at another owner, unique keys without their jobs, and failed jobs.
#include <algorithm>

#include "core/job/owner/job_owner.h"
#include "headrace/limits/queues.h"

namespace headrace::job {

std::vector<RunningJob> JobOwner::running_jobs(const Queue& queue) {
  std::vector<RunningJob> jobs;
  for (const auto& [number, active] : active_) {
    const Lane& lane = queues_.lane(active.job->lane);
    if (lane.queue != &queue) continue;
    const Waits::Wait* wait = waits_.find(number);
    const auto key =
        unique_.all().find(UniqueKeys::name_of(active.job->topic, active.job->extras->unique));
    const bool holds_key = key != unique_.all().end() && key->second.number == number &&
                           key->second.until == StoreTime::max();
    jobs.push_back({.number = number,
                    .id = active.job->id,
                    .limited = is_limited(lane),
                    .grouped = lane.in != nullptr,
                    .group = std::string(lane.in ? lane.in->group->name : ""),
                    .lends = wait != nullptr && wait->absent,
                    .holds_key = holds_key});
  }
  std::ranges::sort(jobs, {}, &RunningJob::number);
  return jobs;
}

// A group that waits for a retry starts nothing else, so the job that started last is that job.
bool JobOwner::has_grouped_jobs_below(const Queue& queue, std::uint64_t number) {
  std::map<std::string, std::uint64_t, std::less<>> running;
  for (const RunningJob& job : running_jobs(queue)) {
    if (job.grouped && job.number < number) return true;
    if (job.grouped) ++running[job.group];
  }
  return std::ranges::any_of(queue.groups, [&](const auto& one) {
    const auto& [name, group] = one;
    const bool awaits_retry = group.busy > (running.contains(name) ? running.at(name) : 0);
    return (awaits_retry && group.last_started < number) ||
           (!group.heads.empty() && group.heads.begin()->first.job < number);
  });
}

std::map<std::string, std::vector<TransferredKey>> JobOwner::pack_next_keys(
    const Now& now, std::string& after) const {
  std::map<std::string, std::vector<TransferredKey>> keys;
  const auto& all = unique_.all();
  auto at = all.upper_bound(after);
  for (std::size_t count = 0; at != all.end() && count < limits::kParcelJobs; ++at) {
    const auto& [name, holder] = *at;
    if (holder.until == StoreTime::max() || holder.until <= time(now)) continue;
    const QueueSpec& queue = queues().of(UniqueKeys::topic_of(name), holder.queue);
    if (queue.cluster) continue;  // These keys move with the queue's home.
    keys[queue.name].push_back(
        {name, holder.id, std::chrono::ceil<Millis>(holder.until - time(now))});
    after = name;
    ++count;
  }
  return keys;
}

void JobOwner::forget_keys(Turn& turn, const std::vector<TransferredKey>& keys) {
  for (const TransferredKey& key : keys) unique_.forget(key.name, key.holder);
  journal_.flush(turn);
}

JobOwner::Failures JobOwner::failures(const Now& now) {
  journal_.segments().horizon(journal_.time(now));  // Drops the jobs that are past their retention.
  return {journal_.segments().history().unhandled(), counts_.failed};
}

void JobOwner::settle_failures(Turn& turn, const std::vector<JobPtr>& sent, const NodeId& taker) {
  sent_failures_.clear();
  if (taker.is_zero()) return;
  for (const JobPtr& job : sent) {
    if (!is_shown(turn, *job)) continue;
    job->extended.edit().moved = true;
    job->extended.edit().travel = {taker};
    journal_.remove(turn, *job);
    journal_.segments().tombstones().add(segment_of(job->number), time(turn) + kIdKept);
    tell_seekers(job);
  }
  journal_.flush(turn);
}

// The job's first owner has reported the failure, so this owner tells nobody.
void JobOwner::take_in_failure(Turn& turn, Job& job) {
  job.stamp = journal_.segments().next_stamp(time(turn));
  job.result_bytes = 0;
  ids_.added(job.id);
  journal_.add(turn, job);
}

}  // namespace headrace::job
