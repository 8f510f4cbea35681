// Jobs that a worker cannot run, for example because their program is missing there.
//
// The job's record lists the workers that have tried it, and the job returns to its place. When its
// turn comes again, it goes to a worker that is not listed. If all such workers are busy, the job
// leaves its lane so that the jobs behind it can start, unless they are in one order with it. The
// job returns to its place as soon as one of those workers has credit, or none is left.
//
// The end of a worker's pause lets the worker try those jobs again, because it may be repaired.
// The worker stays on their lists, so that a job which runs nowhere still comes to an end.
//
// A job is never ended here. Without an untried worker it is dispatched like any other job, and the
// outcome of that run counts.
#include <algorithm>
#include <utility>

#include "core/base/words.h"
#include "core/job/owner/job_owner.h"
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

bool JobOwner::has_tried(const Tried& tried, const Window& window) {
  return std::ranges::count(tried, worker_id(window.key.node, window.life, window.key.consumer)) >
         0;
}

void JobOwner::mark_tried(Job& job) {
  const Dispatch& dispatch = *job.dispatch;
  const auto id =
      worker_id(dispatch.consumer, dispatch.consumer_incarnation, dispatch.consumer_number);
  Tried& tried = job.extended.edit().tried;
  if (tried.size() < limits::kTriedWorkers && std::ranges::count(tried, id) == 0) {
    tried.push_back(id);
  }
}

// Includes the workers that may have been repaired after the run `refused`.
std::vector<Window*> JobOwner::untried(const Lane& lane, const Tried& tried,
                                       std::uint64_t refused) {
  std::vector<Window*> found;
  if (tried.size() >= limits::kTriedWorkers) return found;
  for (const Window* window : dispatcher_.windows_for(lane.lane_set)) {
    if (window->in_service() && (refused < window->repaired_at || !has_tried(tried, *window))) {
      found.push_back(dispatcher_.find(window->key));
    }
  }
  return found;
}

// False if no other worker is left, so that the outcome counts.
bool JobOwner::reroute(Turn& turn, const JobPtr& job, BytesView error) {
  Lane& lane = queues_.lane(job->lane);
  queues_.settle(lane);
  const Tried& tried = job->extended->tried;
  // Two handlers whose awaited jobs need each other's places would wait for ever.
  std::set<std::uint64_t> lenders;
  for (const auto& [run, waiting] : waits_.all()) {
    if (waiting.awaited != job->id) continue;
    for (const auto above : waits_.chain_above(run)) lenders.insert(above);
  }
  const auto is_taken_by_other_waits = [&](const Window* window) {
    if (lenders.empty() || window->room_in_queue() > 0 || window->share->held == 0) return false;
    return std::ranges::all_of(active_, [&](const auto& one) {
      return one.second.share != window->share ||
             (waits_.is_stalled(one.first) && !lenders.contains(one.first));
    });
  };
  Millis wait{};
  if (std::ranges::all_of(untried(lane, tried), is_taken_by_other_waits)) {
    // After a restart, the broken worker may simply be the first one that has connected again.
    if (journal_.numbers().of_this_view(job->number) || turn.mono >= workers_met_at_) return false;
    wait = std::chrono::ceil<Millis>(workers_met_at_ - turn.mono);
  }
  job->error = fit_text("worker " + worker_name(*job->consumer) + " cannot run it: " + Bytes(error),
                        limits::kErrorBytes);
  job->traceback.clear();
  job->remember_error();
  log_delivery(turn, *job, DeliveryOutcome::kRerouted);
  if (job->stored()) journal_.failed(turn, *job);
  ++counts_.rerouted;
  handed_back(turn, job, wait);
  return true;
}

// The window for a job that some workers have tried. Null: the job must wait for a busy worker.
Window* JobOwner::window_for_rerouted(const Now& now, const Lane& lane, const Job& job,
                                      Window& best) {
  const Tried& tried = job.extended->tried;
  const auto windows = untried(lane, tried, job.answered.number);
  if (windows.empty()) return &best;
  // A recall for an idle worker that cannot run this job would bring the job back again and again.
  for (const Window* window : dispatcher_.windows_for(lane.lane_set)) {
    if (has_tried(tried, *window)) {
      dispatcher_.find(window->key)->no_recalls_until = now.mono + kNoRecallsFor;
    }
  }
  Window* chosen = nullptr;
  for (Window* window : windows) {
    if (window->credit() > 0 && (chosen == nullptr || window->order < chosen->order)) {
      chosen = window;
    }
  }
  return chosen;
}

bool JobOwner::is_reroute_limit_reached(const Queue& queue) const {
  const auto at = rerouted_.find(queue.number);
  return at != rerouted_.end() && at->second.size() >= limits::kReroutedJobs;
}

// At the limit, the next such job stays in its lane, and holds up the jobs behind it.
bool JobOwner::blocks_lane(const Now& now, const Lane& lane, Window& best) {
  if (!is_reroute_limit_reached(*lane.queue)) return false;
  const JobPtr job = at_hand_.peek(lane.head.job);
  return job && !job->extended->tried.empty() &&
         window_for_rerouted(now, lane, *job, best) == nullptr;
}

void JobOwner::await_untried(const Job& job, Lane& lane) {
  rerouted_[lane.queue->number][job.number] = {lane.number, lane.head, job.extended->tried,
                                               job.answered.number};
  queues_.pause(lane);
  queues_.remove(lane, job.number);
  for (Window* window : untried(lane, job.extended->tried, job.answered.number)) {
    dispatcher_.seek(*window, true);
  }
}

const JobOwner::Rerouted* JobOwner::find_rerouted(std::uint64_t number) const {
  for (const auto& [queue, jobs] : rerouted_) {
    if (const auto at = jobs.find(number); at != jobs.end()) return &at->second;
  }
  return nullptr;
}

// Does nothing unless the job waits outside its lane. An emptied table stays until its review.
void JobOwner::return_to_lane(std::uint64_t number) {
  for (auto& [queue, jobs] : rerouted_) {
    const auto entry = jobs.extract(number);
    if (entry.empty()) continue;
    Lane& lane = queues_.lane(entry.mapped().lane);
    queues_.push_ahead(lane, entry.mapped().place);
    queues_.end_pause(lane);
    reviews_due_.insert(queue);
    return;
  }
}

void JobOwner::return_all_to_lanes() {
  for (const auto& [queue, jobs] : rerouted_) {
    while (!jobs.empty()) return_to_lane(jobs.begin()->first);
  }
}

// Every change of a consumer's credit, presence or pause marks its window as changed.
void JobOwner::review_rerouted() {
  auto due = dispatcher_.list_changed();
  due.merge(reviews_due_);
  for (const QueueNumber queue : due) {
    if (rerouted_.contains(queue)) review_rerouted(queue);
  }
  reviews_due_.clear();
  if (queues_.settled()) return;
  // The ready set of a new worker may not have reached the lanes yet.
  for (const auto& [queue, jobs] : rerouted_) reviews_due_.insert(queue);
}

void JobOwner::review_rerouted(QueueNumber queue) {
  std::vector<std::uint64_t> ready;
  std::map<const Window*, std::uint64_t> promised;  // Credit, for the jobs that are ready.
  std::set<const Window*> sought;
  const Rerouted* waiting = nullptr;  // The last job that must go on waiting.
  const auto& jobs = rerouted_.at(queue);
  for (const auto& [number, job] : jobs) {
    const Lane& lane = queues_.lane(job.lane);
    if (waiting != nullptr && waiting->tried == job.tried && waiting->refused <= job.refused &&
        &queues_.lane(waiting->lane).lane_set == &lane.lane_set) {
      continue;
    }
    const auto windows = untried(lane, job.tried, job.refused);
    const auto free = std::ranges::find_if(
        windows, [&](const Window* window) { return window->credit() > promised[window]; });
    if (free == windows.end() && !windows.empty()) {
      sought.insert(windows.begin(), windows.end());
      waiting = &job;
      continue;
    }
    if (free != windows.end()) ++promised[*free];
    ready.push_back(number);
  }
  for (const auto number : ready) return_to_lane(number);
  if (jobs.empty()) rerouted_.erase(queue);
  for (auto& [key, window] : dispatcher_.all()) {
    if (key.queue == queue) dispatcher_.seek(window, sought.contains(&window));
  }
  dispatcher_.resume();  // A job may have been blocking its lane.
}

std::string JobOwner::why_rerouted(const Rerouted& job) {
  const auto windows = untried(queues_.lane(job.lane), job.tried, job.refused);
  std::string why = "a worker cannot run the job, so it waits for a worker that has not tried it";
  if (!windows.empty()) why += ", such as " + worker_name(windows.front()->key.node);
  return why;
}

std::string JobOwner::why_rerouted(const Queue& queue) const {
  const auto jobs = rerouted_.at(queue.number).size();
  return std::to_string(jobs) + (jobs == 1 ? " job waits" : " jobs wait") +
         " for a busy worker, because other workers cannot run " + (jobs == 1 ? "it" : "them");
}

// A scan takes these jobs for delayed jobs, because they are outside their lanes. They are QUEUED.
void JobOwner::count_rerouted(const Queue& queue, QueueScan::Sum& sum,
                              std::map<std::string, QueueScan::Sum, std::less<>>* topics) {
  const auto at = rerouted_.find(queue.number);
  if (at == rerouted_.end()) return;
  const auto recount = [](QueueScan::Sum& part, const Rerouted& job) {
    if (!part.first || job.place < part.first->place) part.first = {job.place, job.lane};
    if (part.figures.delayed == 0) return;  // The scan was taken before the job left its lane.
    --part.figures.delayed;
    ++part.figures.queued;
  };
  for (const auto& [number, job] : at->second) {
    recount(sum, job);
    if (topics == nullptr) continue;
    const auto topic = topics->find(queues_.lane(job.lane).topic);
    if (topic != topics->end()) recount(topic->second, job);
  }
}

}  // namespace headrace::job
