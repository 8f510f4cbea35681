#include "core/job/owner/views/queue_inspector.h"

#include <algorithm>
#include <map>

namespace headrace::job {
namespace {

using WaitCause = call::WaitingWork::Cause;

constexpr std::size_t kInspectedReadySets = 64, kInspectedConsumers = 64;

bool is_at_concurrency(const Queue& queue) {
  return queue.places_taken() >= queue.spec.concurrency;
}

}  // namespace

std::vector<QueueWait> QueueInspector::waits(const Now& now) {
  const auto deadlocked = deadlocked_queues();
  std::vector<QueueWait> found;
  for (const Queue& queue : queues_.all()) {
    const bool hands_back = queue.unfinished > 0 && now.mono < queue.hand_back_loop.until &&
                            queue.hand_back_loop.outcomes == queue.outcomes();
    const FirstRuns first = hands_back ? first_runs(queue, now.wall) : FirstRuns{queue.running};
    // The jobs that were handed back may wait for a long job, or for workers that run other queues.
    const bool loops = hands_back && !first.one_is_long &&
                       (queue.running > 0 || queue.waiting == 0 ||
                        wait_for_consumers(queue).cause != WaitCause::kBusyWorkers);
    const bool lacks_reader = lacks_worker_for_parent(queue);
    if (queue.waiting == 0 && !loops && !lacks_reader) continue;
    const bool is_paced = queue.spec.interval != Nanos{} && queues_.room(queue) == 0;
    if (queue.spec.suspended) {
      found.push_back({&queue, WaitCause::kSuspended});
    } else if (!queue.halted.empty()) {
      found.push_back({&queue, WaitCause::kStranded, queue.halted});
    } else if (loops) {
      found.push_back({&queue, WaitCause::kHandedBack,
                       "the last one was job " + queue.hand_back_loop.job.hex()});
    } else if (lacks_reader) {
      found.push_back({&queue, WaitCause::kNotStarting,
                       "a job of a workflow needs a worker of release 0.4 or later, or a task "
                       "with arguments above 1 MiB needs release 0.5"});
    } else if (deadlocked.contains(&queue)) {
      found.push_back({&queue, WaitCause::kDeadlock});
    } else if (is_at_concurrency(queue) || is_paced) {
      found.push_back({&queue, WaitCause::kLimited});
    } else {
      found.push_back(wait_for_consumers(queue));
    }
    found.back().running = first.count;
  }
  return found;
}

bool QueueInspector::lacks_worker_for_parent(const Queue& queue) {
  const auto* jobs = rerouted_.of(queue);
  if (jobs == nullptr || jobs->empty()) return false;
  const auto& first = jobs->begin()->second;
  return first.needs.feature && rerouted_.suitable(queues_.lane(first.lane), first.needs)->empty();
}

QueueInspector::FirstRuns QueueInspector::first_runs(const Queue& queue, WallTime now) {
  constexpr Millis kLongRun{5'000};
  FirstRuns runs;
  for (const auto& [number, active] : active_.all()) {
    const Job& job = *active.job;
    if (job.extended->hand_backs > 0 || queues_.lane(job.lane).queue != &queue) continue;
    ++runs.count;
    runs.one_is_long |= now - job.dispatch->started >= kLongRun;
  }
  return runs;
}

// The largest set of queues at their concurrency in which each run waits for a job of the set.
std::set<const Queue*> QueueInspector::deadlocked_queues() {
  const auto queue_of = [&](std::uint64_t run) { return active_.lane_of(run).queue; };
  std::map<const Queue*, std::vector<const Queue*>> awaited;
  for (const auto& [run, wait] : waits_.all()) {
    const Queue* target = wait.awaited_queue;
    if (target == nullptr) continue;
    // A borrower with a lender in its queue has a place, and lacks only a consumer.
    const auto lends = [&](std::uint64_t above) { return queue_of(above) == target; };
    if (waits_.borrowers().contains(run) && std::ranges::any_of(waits_.chain_above(run), lends)) {
      continue;
    }
    awaited[queue_of(run)].push_back(target);
  }
  std::set<const Queue*> queues;
  for (const auto& [queue, targets] : awaited) {
    const bool may_start = queue->halted.empty() && !queue->spec.suspended &&
                           queue->spec.interval == Nanos{} && queue->elsewhere.running == 0;
    if (may_start && is_at_concurrency(*queue) && targets.size() == queue->running)
      queues.insert(queue);
  }
  const auto can_go_on = [&](const Queue* queue) {
    return std::ranges::any_of(awaited.at(queue),
                               [&](const Queue* target) { return !queues.contains(target); });
  };
  while (std::erase_if(queues, can_go_on) > 0) {
  }
  return queues;
}

QueueWait QueueInspector::wait_for_consumers(const Queue& queue) {
  QueueWait wait{&queue, WaitCause::kBusyWorkers};
  std::string unreached;
  bool has_credit = false;
  std::size_t ready_sets = 0;
  for (const ReadySetNumber number : queue.ready_sets) {
    const ReadySet* ready_set = queues_.ready_set(number);
    if (ready_set == nullptr || ready_set->ready.empty()) continue;
    if (++ready_sets > kInspectedReadySets || wait.consumers.size() == kInspectedConsumers) break;
    const LaneSet& lane_set = ready_set->ready.begin()->second->lane_set;
    for (const Window* window : dispatcher_.windows_for(lane_set)) {
      if (window->ready_set != ready_set || !window->open() || window->share->most == 0) continue;
      if (window->reach.status() == Reachability::Status::kUnreachable)
        unreached = reachability_.why_unreached(*window);
      if (!window->in_service() || window->room_in_queue() + window->held() == 0) continue;
      has_credit |= window->credit() > 0;
      if (wait.consumers.size() < kInspectedConsumers) wait.consumers.push_back(window->key);
    }
  }
  // Such a job may hold up its order until another worker has room.
  if (rerouted_.of(queue) != nullptr) return {&queue, WaitCause::kLimited};
  if (wait.consumers.empty() && unreached.empty()) return {&queue, WaitCause::kNoWorker};
  if (wait.consumers.empty()) return {&queue, WaitCause::kNotStarting, unreached};
  if (queues_.room(queue) == 0)
    return {&queue, WaitCause::kNotStarting, "the node holds its jobs back"};
  if (has_credit) return {&queue, WaitCause::kNotStarting, "a worker has room for them"};
  return wait;
}

}  // namespace headrace::job
