#include <algorithm>

#include "core/job/owner/transfer/job_exporter.h"

namespace headrace::job {

void JobExporter::halt(Turn& turn, const QueueSpec& spec, std::string why, std::uint64_t version) {
  Queue& queue = queues_.of(spec);
  const bool ran = queue.halted.empty();
  queue.version = version;
  queues_.halt(queue, std::move(why));
  if (!ran || queue.halted.empty()) return;
  waiting_.rerouted().return_all_to_lanes();  // Only the jobs in their lanes leave in order.
  if (queue.running == 0) return;
  for (auto& [key, window] : dispatcher_.all()) {
    if (window.queue == &queue) Dispatcher::recall_all(turn, window);
  }
  requeuer_.requeue_unsent(turn, [&](const Window* window) { return window->queue == &queue; });
}

void JobExporter::revoke_runs(Turn& turn) {
  std::set<std::uint64_t> numbers;
  for (const auto& [number, active] : active_.all()) {
    if (!active.revoked) numbers.insert(number);
  }
  for (const auto number : numbers) revoke(turn, active_.at(number));
}

void JobExporter::revoke(Turn& turn, ActiveJob& active) {
  Job& job = *active.job;
  if (!active.may_run) return requeuer_.requeue(turn, job.number);
  if (is_limited(queues_.lane(job.lane))) {
    active.revoked = true;
    if (active.window != nullptr) active.heard = active.window->heard;
    active_.detach(turn, active, active.heard + place_is_kept_for(job.extended->lease));
    return active_.repeat_order(turn, job.number);
  }
  // Nothing depends on this order, so it is sent only once.
  if (active.window == nullptr || active.window->takes_orders) {
    turn.send(job.dispatch->consumer, wire::Lane::kData,
              to_message(Order{job.number, job.dispatch->token, Order::Say::kOver}));
  }
  storage_.log_interrupted(turn, job, DeliveryOutcome::kReturned,
                           "the owner is handing over its jobs");
  requeuer_.requeue(turn, job.number);
}

std::vector<RunningJob> JobExporter::running_jobs(const Queue& queue) const {
  const auto& keys = storage_.unique_keys().all();
  std::vector<RunningJob> jobs;
  for (const auto& [number, active] : active_.all()) {
    const Lane& lane = queues_.lane(active.job->lane);
    if (lane.queue != &queue) continue;
    const Waits::Wait* wait = active_.waits().find(number);
    const auto key = keys.find(UniqueKeys::name_of(active.job->topic, active.job->extras->unique));
    const bool holds_key =
        key != keys.end() && key->second.number == number && key->second.until == StoreTime::max();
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
bool JobExporter::has_grouped_jobs_below(const Queue& queue, std::uint64_t number) const {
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

bool JobExporter::awaits_absent_job(const Queue& queue) const {
  return std::ranges::any_of(active_.waits().all(), [&](const auto& one) {
    return one.second.absent && active_.lane_of(one.first).queue == &queue;
  });
}

}  // namespace headrace::job
