#include <algorithm>

#include "core/base/words.h"
#include "core/job/owner/views/queue_statistics.h"

namespace headrace::job {

void QueueStatistics::explain(JobInfo& info, const Job& job) const {
  const Lane* lane = info.state == JobState::kQueued ? queues_.find(job.lane_name()) : nullptr;
  if (lane != nullptr)
    info.why = waiting_.outgoing().contains(job.number) ? kIsSent : why_waits(*lane);
  if (const auto* rerouted = rerouted_.find(job.number)) info.why = why_rerouted(*rerouted);
  if (info.state == JobState::kActive) info.why = reachability_.why_undelivered(job.number);
}

void QueueStatistics::explain(std::vector<JobInfo>& jobs) const {
  std::map<const Lane*, std::string> known;
  for (JobInfo& job : jobs) {
    if (job.state == JobState::kActive) job.why = reachability_.why_undelivered(job.number);
    if (job.state != JobState::kQueued) continue;
    if (const auto* rerouted = rerouted_.find(job.number)) {
      job.why = why_rerouted(*rerouted);
      continue;
    }
    const auto priority = static_cast<std::uint8_t>(job.priority);
    const Lane* lane = queues_.find({job.topic, priority, job.queue, job.key});
    if (lane == nullptr || lane->waiting.empty())
      lane = queues_.find({job.topic, priority, {}, job.key});
    if (lane == nullptr) continue;
    if (!known.contains(lane)) known[lane] = why_waits(*lane);
    job.why = known[lane];
  }
}

std::string QueueStatistics::why_waits(const Queue& queue, const QueueScan::Oldest& first) const {
  if (const auto* jobs = rerouted_.of(queue); jobs != nullptr && jobs->contains(first.place.job)) {
    const bool one = jobs->size() == 1;
    return std::to_string(jobs->size()) + (one ? " job waits" : " jobs wait") +
           " for a busy worker, because other workers cannot run " + (one ? "it" : "them");
  }
  const Lane* lane = queues_.find(first.lane);
  return lane != nullptr ? why_waits(*lane) : "";
}

std::string QueueStatistics::why_waits(const Lane& lane) const {
  const QueueSpec& spec = lane.queue->spec;
  const std::string queue = "queue " + spec.name;
  if (!lane.queue->halted.empty()) return lane.queue->halted;
  if (spec.suspended) return queue + " is suspended";
  if (queues_.reshaping() || lane.queue->outdated > 0)
    return "the options of the queues have changed, and the waiting jobs are being sorted again";
  const auto unreached = reachability_.unreached_consumers(lane.lane_set);
  if (unreached.all) return unreached.why;
  const auto takers = dispatcher_.takers(lane.lane_set);
  if (takers == Dispatcher::Are::kNone) return "no node consumes " + lane.topic;
  if (takers == Dispatcher::Are::kBarred)
    return "the nodes that consume " + lane.topic +
           " are suspended, are on a drained host, serve only other queues, or are excluded by the "
           "`nodes` option of " +
           queue;
  if (auto paused = health_.why_all_paused(lane.lane_set); !paused.empty()) return paused;
  if (lane.in && lane.in->group->next != &lane) {
    const bool ordered = spec.shape.type == QueueType::kOrdered;
    return queue + (ordered ? " runs jobs" : " runs the jobs of each key") + " in order, and " +
           why_behind(lane);
  }
  if (lane.queue->places_taken() >= spec.concurrency)
    return queue + " is at its concurrency of " + std::to_string(spec.concurrency);
  if (spec.interval != Nanos{} && queues_.room(*lane.queue) == 0) {
    return queue + " is rate-limited to one job every " +
           format_duration(std::chrono::ceil<Micros>(spec.interval));
  }
  if (!unreached.why.empty()) return unreached.why + "; the other consumers have no room";
  if (takers == Dispatcher::Are::kAtLimit)
    return "each node that consumes " + lane.topic + " holds as many jobs as " + queue + " allows";
  return why_busy(lane);
}

// For a lane that is not the next one of its group.
std::string QueueStatistics::why_behind(const Lane& lane) const {
  const Group& group = *lane.in->group;
  const Queue& queue = *lane.queue;
  if (group.next != nullptr) return why_waits(*group.next);
  if (queue.elsewhere.in_group(group.name) > 0)
    return "earlier jobs at node " + queue.elsewhere.node + " have not finished";
  if (lane.pausing > 0 || queue.running == 0) {
    const std::string why = "the job ahead waits for its next attempt";
    return why + (rerouted_.of(queue) != nullptr ? ", or for a worker that has not tried it" : "");
  }
  if (active_.leases().detached_count() == 0) return "the job ahead has not finished";
  return "the job ahead has not finished; if its worker was lost, it is requeued after " +
         format_duration(place_is_kept_for(queue.spec.lease));
}

std::string QueueStatistics::why_busy(const Lane& lane) const {
  const auto windows = dispatcher_.windows_for(lane.lane_set);
  for (const Window* window : windows) {
    if (!window->in_service() || !window->slowdown.active()) continue;
    return "worker " + nodes_.worker_name(window->key.node) +
           " is slowed down, because it failed " +
           std::to_string(window->health.failures_in_a_row()) +
           " jobs in a row, and no other consumer of " + lane.topic + " has room";
  }
  const auto keeps_slots = [](const Window* window) {
    return window->open() && window->consumer->kept && window->consumer->kept->waiting > 0;
  };
  if (std::ranges::any_of(windows, keeps_slots)) {
    return "the consumers of " + lane.topic +
           " are busy, and handlers that wait for other jobs keep their slots for those jobs";
  }
  return "the consumers of " + lane.topic + " are busy";
}

std::string QueueStatistics::why_rerouted(const ReroutedJobs::Entry& job) const {
  const auto windows = rerouted_.untried(queues_.lane(job.lane), job.tried, job.refused);
  std::string why = "a worker cannot run the job, so it waits for a worker that has not tried it";
  if (!windows.empty()) why += ", such as " + nodes_.worker_name(windows.front()->key.node);
  return why;
}

}  // namespace headrace::job
