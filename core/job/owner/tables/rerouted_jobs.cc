#include "core/job/owner/tables/rerouted_jobs.h"

#include <algorithm>

#include "headrace/limits/jobs.h"

namespace headrace::job {
namespace {

constexpr Millis kNoRecallsFor{30'000};

// A worker that was restarted, or whose consumer was replaced, may have been repaired. It therefore
// counts as another worker.
std::uint64_t worker_id(const NodeId& node, Incarnation life, ConsumerNumber consumer) {
  constexpr std::uint64_t kOddMixer = 0x9e3779b97f4a7c15;
  return (((node.high() * kOddMixer) ^ node.low()) * kOddMixer + life) * kOddMixer + consumer;
}

}  // namespace

bool has_tried(const TriedWorkers& tried, const Window& window) {
  const auto id = worker_id(window.key.node, window.life, window.key.consumer);
  return std::ranges::count(tried, id) > 0;
}

void mark_tried(Job& job) {
  const Dispatch& run = *job.dispatch;
  const auto id = worker_id(run.consumer, run.consumer_incarnation, run.consumer_number);
  TriedWorkers& tried = job.extended.edit().tried;
  if (tried.size() < limits::kTriedWorkers && std::ranges::count(tried, id) == 0)
    tried.push_back(id);
}

std::vector<Window*> ReroutedJobs::untried(const Lane& lane, const WorkerNeeds& needs) const {
  std::vector<Window*> found;
  if (needs.tried.size() >= limits::kTriedWorkers) return found;
  for (const Window* window : dispatcher_.windows_for(lane.lane_set)) {
    if (window->in_service() && needs.is_untried(*window))
      found.push_back(dispatcher_.find(window->key));
  }
  return found;
}

Window* ReroutedJobs::choose_window(const Now& now, const Lane& lane, const Job& job,
                                    Window& best) {
  const auto needs = WorkerNeeds::of(job);
  const auto windows = untried(lane, needs);
  if (windows.empty()) return &best;
  // A recall for an idle worker that cannot run this job would bring the job back again and again.
  for (const Window* window : dispatcher_.windows_for(lane.lane_set)) {
    if (has_tried(needs.tried, *window))
      dispatcher_.find(window->key)->no_recalls_until = now.mono + kNoRecallsFor;
  }
  Window* chosen = nullptr;
  for (Window* window : windows) {
    if (window->credit() > 0 && (chosen == nullptr || window->order < chosen->order))
      chosen = window;
  }
  return chosen;
}

void ReroutedJobs::add(const Job& job, Lane& lane) {
  const auto needs = WorkerNeeds::of(job);
  by_queue_[lane.queue->number][job.number] = {lane.number, lane.head, needs};
  queues_.pause(lane);
  queues_.remove(lane, job.number);
  for (Window* window : untried(lane, needs)) dispatcher_.seek(*window, true);
}

bool ReroutedJobs::is_full(const Queue& queue) const {
  const Entries* jobs = of(queue);
  return jobs != nullptr && jobs->size() >= limits::kReroutedJobs;
}

const ReroutedJobs::Entry* ReroutedJobs::find(std::uint64_t number) const {
  for (const auto& [queue, jobs] : by_queue_) {
    if (const auto at = jobs.find(number); at != jobs.end()) return &at->second;
  }
  return nullptr;
}

const ReroutedJobs::Entries* ReroutedJobs::of(const Queue& queue) const {
  const auto at = by_queue_.find(queue.number);
  return at != by_queue_.end() ? &at->second : nullptr;
}

std::uint64_t ReroutedJobs::size() const {
  std::uint64_t count = 0;
  for (const auto& [queue, jobs] : by_queue_) count += jobs.size();
  return count;
}

void ReroutedJobs::return_to_lane(std::uint64_t number) {
  for (auto& [queue, jobs] : by_queue_) {
    const auto entry = jobs.extract(number);
    if (entry.empty()) continue;
    Lane& lane = queues_.lane(entry.mapped().lane);
    queues_.push_ahead(lane, entry.mapped().place);
    queues_.end_pause(lane);
    reviews_due_.insert(queue);
    return;
  }
}

void ReroutedJobs::return_all_to_lanes() {
  for (const auto& [queue, jobs] : by_queue_) {
    while (!jobs.empty()) return_to_lane(jobs.begin()->first);
  }
}

// Every change of a consumer's credit, presence or pause marks its window as changed.
void ReroutedJobs::review() {
  auto due = dispatcher_.list_changed();
  due.merge(reviews_due_);
  for (const QueueNumber queue : due) {
    if (by_queue_.contains(queue)) review(queue);
  }
  reviews_due_.clear();
  if (queues_.settled()) return;
  // The ready set of a new worker may not have reached the lanes yet.
  for (const auto& [queue, jobs] : by_queue_) reviews_due_.insert(queue);
}

void ReroutedJobs::review(QueueNumber queue) {
  std::vector<std::uint64_t> ready;
  std::map<const Window*, std::uint64_t> promised;  // Credit, for the jobs that are ready.
  std::set<const Window*> sought;
  const Entry* waiting = nullptr;  // The last job that must go on waiting.
  const auto& jobs = by_queue_.at(queue);
  for (const auto& [number, job] : jobs) {
    const Lane& lane = queues_.lane(job.lane);
    if (waiting != nullptr && waiting->needs.tried == job.needs.tried &&
        waiting->needs.refused <= job.needs.refused &&
        &queues_.lane(waiting->lane).lane_set == &lane.lane_set) {
      continue;
    }
    if (const auto windows = untried(lane, job.needs); !windows.empty()) {
      const auto free = std::ranges::find_if(
          windows, [&](const Window* window) { return window->credit() > promised[window]; });
      if (free == windows.end()) {
        sought.insert(windows.begin(), windows.end());
        waiting = &job;
        continue;
      }
      ++promised[*free];
    }
    ready.push_back(number);
  }
  for (const auto number : ready) return_to_lane(number);
  if (jobs.empty()) by_queue_.erase(queue);
  for (auto& [key, window] : dispatcher_.all()) {
    if (key.queue == queue) dispatcher_.seek(window, sought.contains(&window));
  }
  dispatcher_.resume();  // A job may have been blocking its lane.
}

}  // namespace headrace::job
