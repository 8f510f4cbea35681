#include "core/job/owner/views/queue_inspector.h"

#include <algorithm>
#include <map>

#include "core/job/limited.h"

namespace headrace::job {
namespace {

using WaitCause = call::WaitingWork::Cause;

constexpr std::size_t kInspectedConsumers = 64, kInspectedKeys = 64;
constexpr Millis kQuiet{3'000};
// After so many successes, a run hangs if it lasts so many times as long as the longest of them.
constexpr std::uint64_t kSuccessesOfAPattern = 100;
constexpr int kTimesTheLongestRun = 100;

bool is_at_concurrency(const Queue& queue) {
  return queue.places_taken() >= queue.spec.concurrency;
}

}  // namespace

bool QueueInspector::has_due_jobs(const LaneSet& topic) {
  return topic.waiting > 0 || loops(topic) || rerouted_job(topic) != nullptr;
}

TopicWait QueueInspector::wait_of(const LaneSet& topic, const AskWorkers& ask) {
  using Are = Dispatcher::Are;
  const Queue& queue = *topic.queue;
  if (queue.spec.suspended) return {WaitCause::kSuspended};
  if (dispatcher_.takers(topic, Are::kAtLimit) < Are::kAtLimit) {
    const auto is_cut_off = [&](const Window* window) { return reachability_.is_cut_off(*window); };
    const bool has_worker = std::ranges::any_of(dispatcher_.windows_for(topic), is_cut_off);
    return {has_worker ? WaitCause::kNotStarting : WaitCause::kNoWorker};
  }
  if (!queue.halted.empty()) return {WaitCause::kMoving};  // The transfer has a clock of its own.

  const auto& failures = *topic.progress.failures;
  if (loops(topic) && topic.waiting == 0) return {WaitCause::kHandedBack, failures.last_job};
  if (topic.offered == 0 && topic.waiting > 0 && rerouted_job(topic) == nullptr) {
    auto head = topic.heads.first();
    for (auto left = kInspectedKeys; left > 0 && head.lane != nullptr && head.lane->in; --left) {
      const TopicWait wait = wait_in_order(*head.lane->in);
      if (wait.cause != WaitCause::kLimited) return wait;
      head = topic.heads.after(head.key);
    }
    return {WaitCause::kLimited};
  }
  // A rate explains the time between two runs, but not that all of them fail.
  const bool is_next =
      topic.running > 0 || (queue.spec.interval != Nanos{} && queue.waiting == topic.waiting);
  if (is_next ? failures.streak.repeats() && !runs().topics[&topic]
              : failures.streak.has_just_repeated(now_.mono))
    return {loops(topic) ? WaitCause::kHandedBack : WaitCause::kFailing, failures.last_job};

  if (is_at_concurrency(queue)) {
    if (runs().deadlocked.contains(&queue)) return {WaitCause::kDeadlock};
    if (queue.elsewhere.running > 0 || runs().queues[&queue]) return {WaitCause::kLimited};
    return wait_behind(runs().failed_jobs[&queue]);
  }
  if (queues_.room(queue) == 0)
    return {queue.spec.interval != Nanos{} ? WaitCause::kLimited : WaitCause::kNotStarting};
  if (const auto job = hung_job_at_node_limit(topic)) return {WaitCause::kHung, job};
  return wait_for_consumers(topic, ask);
}

// A worker at its limit for a queue still runs the jobs of other queues, and so reports no long run.
std::uint64_t QueueInspector::hung_job_at_node_limit(const LaneSet& topic) {
  if (dispatcher_.takers(topic) != Dispatcher::Are::kAtLimit) return 0;
  const auto may_hold_unstarted_job = [](const Window* window) {
    return window->held() > 0 && window->consumer->held() > window->slots;
  };
  if (std::ranges::any_of(dispatcher_.windows_for(topic), may_hold_unstarted_job)) return 0;
  return runs().hung_job[topic.queue];
}

std::set<std::uint32_t> QueueInspector::failing_groups(const Queue& queue) {
  auto groups = queue.elsewhere.failing_groups;
  for (const auto& group : queue.groups) {
    if (group->busy > 0 && wait_in_order(*group).cause != WaitCause::kLimited)
      groups.insert(hash_of_key(group->name()));
  }
  return groups;
}

bool QueueInspector::loops(const LaneSet& topic) const {
  return topic.unfinished > topic.parents && now_.mono < topic.progress.failures->loops_until;
}

// If the job ahead is due itself, the clock of that job's topic stands for the whole order.
TopicWait QueueInspector::wait_in_order(const Group& group) {
  if (group.queue->elsewhere.failing_groups.contains(hash_of_key(group.name())))
    return {WaitCause::kBehindFailures};
  if (const Lane* paused = group.paused) {
    const LaneSet& ahead = paused->lane_set;
    if (loops(ahead)) return {WaitCause::kHandedBack, ahead.progress.failures->last_job};
    if (paused->failed_job == 0) return {WaitCause::kLimited};
    return {WaitCause::kBehindFailures, paused->failed_job};
  }
  const auto run = runs().groups.find(&group);
  if (group.next != nullptr || run == runs().groups.end() || run->second)
    return {WaitCause::kLimited};
  return wait_behind(group.last_started);
}

TopicWait QueueInspector::wait_behind(std::uint64_t job) {
  return {runs().hanging.contains(job) ? WaitCause::kHung : WaitCause::kBehindFailures, job};
}

bool QueueInspector::may_wait_at_workers(const LaneSet& topic) const {
  if (topic.running == 0) return false;
  return std::ranges::any_of(dispatcher_.windows_for(topic), [&](const Window* window) {
    return window->held() > 0 && window->last_outcome < now_.mono - kQuiet &&
           window->consumer->held() > window->slots;
  });
}

TopicWait QueueInspector::wait_at_workers(const LaneSet& topic, const AskWorkers& ask) {
  const TopicWait wait = wait_for_any_slot(topic, ask);
  return wait.cause == WaitCause::kHung ? wait : TopicWait{WaitCause::kBusyWorkers};
}

// The figures also have the failed runs, which can only raise the limit.
Nanos QueueInspector::hang_limit_of(std::string_view topic) const {
  std::uint64_t successes = 0;
  Micros longest{};
  for (const Queue& queue : queues_.all()) {
    const auto figures = queue.figures.find(topic);
    if (figures == queue.figures.end()) continue;
    successes += figures->second.succeeded;
    longest = std::max(longest, figures->second.run.percentile(100));
  }
  const Nanos limit = kTimesTheLongestRun * longest;
  if (successes >= kSuccessesOfAPattern) return limit;
  if (inherited_limits_ == nullptr) return Nanos::max();
  const auto inherited = inherited_limits_->find(topic);
  return inherited == inherited_limits_->end() ? Nanos::max()
                                               : std::max<Nanos>(limit, inherited->second);
}

bool QueueInspector::hangs(std::string_view topic, Nanos age) {
  if (age < kQuiet) return false;
  auto known = hangs_after_.find(topic);
  if (known == hangs_after_.end()) known = hangs_after_.emplace(topic, hang_limit_of(topic)).first;
  if (age < known->second) return false;
  exceeded_limits_.emplace(topic, std::chrono::ceil<Millis>(known->second));
  return true;
}

bool QueueInspector::hangs(const Job& job, const Lane& lane) {
  if (!hangs(lane.topic, now_.wall - job.dispatch->started) ||
      active_.waits().find(job.number) != nullptr)
    return false;
  const auto has_limit = [](const auto& options) {
    return options.time_limit + options.soft_time_limit != Millis{};
  };
  const TaskOptions* task = queues_.table()->tasks().find(lane.topic, job.extras->tags);
  return !has_limit(*job.extras) && !has_limit(lane.queue->spec) &&
         (task == nullptr || !has_limit(*task));
}

TopicWait QueueInspector::wait_for_consumers(const LaneSet& topic, const AskWorkers& ask) {
  if (const auto* job = rerouted_job(topic)) {
    const auto windows = rerouted_.untried(queues_.lane(job->lane), job->needs);
    if (!windows.empty()) return wait_for_slots({windows.begin(), windows.end()}, ask);
  }
  return wait_for_any_slot(topic, ask);
}

TopicWait QueueInspector::wait_for_any_slot(const LaneSet& topic, const AskWorkers& ask) {
  if (!ask) return {WaitCause::kBusyWorkers};
  const auto [known, is_new] = slots_.try_emplace(topic.ready_sets);
  if (is_new) known->second = wait_for_slots(dispatcher_.windows_for(topic), ask);
  return known->second;
}

TopicWait QueueInspector::wait_for_slots(const std::vector<const Window*>& windows,
                                         const AskWorkers& ask) {
  std::vector<WindowKey> consumers;
  bool has_worker = false;
  for (const Window* window : windows) {
    if (!window->in_service()) continue;
    const bool is_unused = window->credit() > 0 && window->ready_set->offered > 0 &&
                           window->queue->running == 0 && window->last_outcome < now_.mono - kQuiet;
    if (is_unused) return {WaitCause::kNotStarting};
    has_worker = true;
    // A busy worker answers a request for credit, so silence excuses no wait.
    const bool is_silent = window->sender.want() > 0 && window->sender.credit() == 0 &&
                           window->heard < now_.mono - kQuiet;
    if (!is_silent && consumers.size() < kInspectedConsumers) consumers.push_back(window->key);
  }
  if (!has_worker) return {WaitCause::kNotStarting};
  return ask ? ask(consumers) : TopicWait{WaitCause::kBusyWorkers};
}

// Such jobs are due although they are outside their lanes. A queue has a limited number of them.
const ReroutedJobs::Entry* QueueInspector::rerouted_job(const LaneSet& topic) {
  const auto* jobs = rerouted_.of(*topic.queue);
  if (jobs == nullptr) return nullptr;
  auto& firsts = rerouted_jobs_[topic.queue];
  if (firsts.empty()) {
    for (const auto& [number, job] : *jobs) firsts.emplace(&queues_.lane(job.lane).lane_set, &job);
  }
  return firsts[&topic];
}

// A consumer fails a run that passes its time limit, so the limit needs no check here.
QueueInspector::Runs& QueueInspector::runs() {
  if (runs_) return *runs_;
  Runs runs;
  for (const auto& [number, active] : active_.all()) {
    const Lane& lane = queues_.lane(active.job->lane);
    const auto& failures = *lane.lane_set.progress.failures;
    const bool fails = failures.streak.predicts_failure(now_.wall - active.job->dispatch->started);
    runs.topics[&lane.lane_set] |= !fails;
    const bool is_long = !fails && hangs(*active.job, lane);
    auto& hung_job = runs.hung_job.try_emplace(lane.queue, number).first->second;
    hung_job = is_long ? std::min(hung_job, number) : 0;
    const bool is_hung = is_long && is_limited(lane);  // Any other job may be only prefetched.
    runs.queues[lane.queue] |= !fails && !is_hung;
    if (lane.in) runs.groups[lane.in] |= !fails && !is_hung;
    if (is_hung) runs.hanging.insert(number);
    if (fails || is_hung) runs.failed_jobs[lane.queue] = is_hung ? number : failures.last_job;
  }
  runs.deadlocked = deadlocked_queues();
  return runs_.emplace(std::move(runs));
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

}  // namespace headrace::job
