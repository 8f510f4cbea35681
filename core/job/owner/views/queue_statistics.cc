#include "core/job/owner/views/queue_statistics.h"

#include <algorithm>

#include "core/base/words.h"
#include "core/job/limited.h"
#include "core/job/owner/views/workflow_view.h"

namespace headrace::job {
namespace {

bool takes_part(const Window& window, const QueueTable& table) {
  if (!window.present()) return false;
  if (window.held() + window.ready_set->offered + window.runs.count > 0) return true;
  const QueueSpec& queue = window.queue->spec;
  if (queue.name == kDefaultQueue) {
    return std::ranges::any_of(window.ready_set->topics.patterns(), [&](const auto& consumed) {
      return table.of(consumed.text(), {}).name == kDefaultQueue;
    });
  }
  const auto& topics = queue.shape.topics;
  return topics.empty() || std::ranges::any_of(topics, [&](const auto& one) {
           return window.ready_set->topics.overlaps(one);
         });
}

}  // namespace

QueueConsumer QueueStatistics::consumer_row(const Now& now, const Window& window) const {
  const WorkerHealth& health = window.health;
  QueueConsumer row{window.key.node,     nodes_.at(window.key.node).facts.name,
                    window.key.consumer, window.ready_set->topics.text(),
                    window.slots,        window.share->most == 0,
                    window.runs};
  const Skip skip = skips_.of(window);
  row.reason = skip.reason;
  row.why = fit_text(skip.why, limits::kErrorBytes);
  row.succeeded = health.succeeded();
  row.failed = health.failed();
  row.failures_in_a_row = health.failures_in_a_row();
  row.last_error = fit_text(health.last_error(), limits::kErrorBytes);
  if (health.paused())
    row.paused_until = now.wall + std::chrono::ceil<Micros>(health.paused_until() - now.mono);
  return row;
}

// One pass serves all queues, because each consumer has a window in each queue. Without `all`, only
// the failing consumers are listed.
void QueueStatistics::list_consumers(const Now& now,
                                     const std::map<const Queue*, QueueInfo*>& infos, bool all) {
  for (const auto& [key, window] : dispatcher_.all()) {
    const bool fails = window.health.failures_in_a_row() > 0;
    if (!fails && !all) continue;
    const auto info = infos.find(window.queue);
    if (info == infos.end() || !takes_part(window, *queues_.table())) continue;
    if (fails) info->second->failing.push_back(consumer_row(now, window));
    if (all) info->second->consumers.push_back(consumer_row(now, window));
  }
}

// The retained jobs that have failed for good and were not retried. This reads no job.
std::uint64_t QueueStatistics::unhandled(const Now& now, const std::string& queue) {
  const std::string ended_in = queue == kDefaultQueue ? "" : queue;
  SegmentIndex& segments = storage_.journal().segments();
  segments.horizon(storage_.time(now));  // Drops the jobs that are past their retention.
  return segments.history().unhandled(ended_in) + storage_.memory_jobs().unhandled(ended_in);
}

struct QueueStatistics::Viewing {
  QueueView view;
  Viewed done;
  std::size_t open = 1;  // The reads under way, and one for report() itself.

  void close_one() {
    if (--open == 0) done(std::move(view));
  }
};

void QueueStatistics::find_age(Turn& turn, const std::shared_ptr<Viewing>& viewing,
                               const std::optional<QueueScan::Oldest>& oldest,
                               std::optional<Micros>& age) {
  if (!oldest) return;
  ++viewing->open;
  fetcher_.fetch(turn, oldest->place.job, [viewing, &age](Turn& later, const Result<JobPtr>& job) {
    if (job) age = std::max(later.wall - (*job)->due.value_or((*job)->added), Micros{0});
    viewing->close_one();
  });
}

void QueueStatistics::view(Turn& turn, const std::string& only, Viewed done) {
  const QueueTable& table = *queues_.table();
  if (!only.empty()) {
    if (table.find(only) == nullptr) return done(fail(no_such_queue(only)));
    queues_.use(queues_.of(*table.find(only)));  // Its consumers get windows, and can be listed.
    nodes_.open_new_windows(turn);
  }
  const auto joinable = std::ranges::find_if(
      scans_, [&](const auto& one) { return !one.first.begun() && one.first.detailed() == only; });
  if (joinable != scans_.end()) return joinable->second.push_back(std::move(done));
  scans_.emplace_back(QueueScan(only), std::vector{std::move(done)});
  if (scans_.size() == 1 && queues_.settled()) continue_scan(turn);
}

void QueueStatistics::continue_scan(Turn& turn) {
  if (queues_.reshaping() || !scans_.front().first.count_some(queues_, dispatcher_)) return;
  auto [scan, callers] = std::move(scans_.front());
  scans_.pop_front();
  for (Viewed& done : callers) report(turn, scan, std::move(done));
}

void QueueStatistics::report(Turn& turn, const QueueScan& scan, Viewed done) {
  const QueueTable& table = *queues_.table();
  const std::string& only = scan.detailed();
  if (!only.empty() && table.find(only) == nullptr) return done(fail(no_such_queue(only)));
  const auto viewing = std::make_shared<Viewing>(Viewing{{}, std::move(done)});
  const auto fill = [&](JobFigures& figures, const QueueScan::Sum& sum) {
    figures = sum.figures;
    find_age(turn, viewing, sum.first, figures.oldest);
    find_age(turn, viewing, sum.first_unconsumed, figures.oldest_unconsumed);
  };
  viewing->view.suspended_nodes.assign(table.suspended_nodes().begin(),
                                       table.suspended_nodes().end());
  viewing->view.queues.reserve(table.all().size());  // The reads point into the entries.
  std::map<const Queue*, QueueInfo*> infos;
  for (const auto& [name, spec] : table.all()) {
    if (!only.empty() && name != only) continue;
    const Queue& queue = queues_.of(spec);
    auto sum = scan.of(queue);
    TopicSums topics;
    if (name == only) topics = scan.topics_of(queue);
    count_rerouted(queue, sum, &topics);
    QueueInfo& info = viewing->view.queues.emplace_back(
        QueueInfo{name, std::string(type_name(spec.shape.type)), spec.given});
    infos[&queue] = &info;
    if (sum.first) info.why = why_waits(queue, *sum.first);
    fill(info.figures, sum);
    info.figures.succeeded_last_hour = queue.recent_successes.last_hour(turn.mono);
    info.figures.unhandled = unhandled(turn, name);
    info.topics.reserve(topics.size());
    for (const auto& [topic, part] : topics)
      fill(info.topics.emplace_back(QueuePart{topic}).figures, part);
  }
  list_consumers(turn, infos, !only.empty());
  viewing->close_one();
}

// A scan takes these jobs for delayed jobs, because they are outside their lanes. They are QUEUED.
void QueueStatistics::count_rerouted(const Queue& queue, QueueScan::Sum& sum, TopicSums* topics) {
  const auto* jobs = rerouted_.of(queue);
  if (jobs == nullptr) return;
  const auto recount = [](QueueScan::Sum& part, const ReroutedJobs::Entry& job) {
    if (!part.first || job.place < part.first->place) part.first = {job.place, job.lane};
    if (part.figures.delayed == 0) return;  // The scan was taken before the job left its lane.
    --part.figures.delayed;
    ++part.figures.queued;
  };
  for (const auto& [number, job] : *jobs) {
    recount(sum, job);
    if (topics == nullptr) continue;
    const auto topic = topics->find(queues_.lane(job.lane).topic);
    if (topic != topics->end()) recount(topic->second, job);
  }
}

// Shared by the lookups of one call. The call is answered when the last of them has ended.
struct QueueStatistics::Scrape {
  Measured done;
  std::size_t open = 1;
};

void QueueStatistics::measure_queues(Turn& turn, Measured done) {
  const auto scrape = std::make_shared<Scrape>(Scrape{std::move(done)});
  if (!queues_.reshaping() &&
      scrape_scan_.count_some(queues_, dispatcher_, limits::kMetricSubqueues)) {
    const auto scan = std::exchange(scrape_scan_, QueueScan(""));
    for (const auto& [name, spec] : queues_.table()->all()) {
      Queue& queue = queues_.of(spec);
      const QueueScan::Sum* counted = scan.counted(queue);
      auto sum = counted != nullptr ? *counted : QueueScan::Sum{};
      count_rerouted(queue, sum);
      queue.unconsumed = sum.figures.unconsumed;
      if (sum.first) {
        measure_oldest(turn, scrape, queue, sum.first->place.job);
      } else {
        queue.oldest_wait = {};
      }
    }
  }
  end_scrape_step(turn, *scrape);
}

void QueueStatistics::measure_oldest(Turn& turn, const std::shared_ptr<Scrape>& scrape,
                                     Queue& queue, std::uint64_t number) {
  ++scrape->open;
  fetcher_.fetch(turn, number, [this, scrape, &queue](Turn& later, const Result<JobPtr>& job) {
    // A job that has finished meanwhile no longer shows when it was due, so the gauge stays.
    if (job && !is_terminal((*job)->state)) {
      const ActiveJob* active = active_.find((*job)->number);
      const WallTime ready =
          active != nullptr ? active->ready : (*job)->due.value_or((*job)->added);
      queue.oldest_wait = std::max(later.wall - ready, Micros{0});
    }
    end_scrape_step(later, *scrape);
  });
}

std::uint64_t QueueStatistics::queued(const Queue& queue) const {
  const auto* rerouted = rerouted_.of(queue);
  return queue.waiting + (rerouted != nullptr ? rerouted->size() : 0);
}

void QueueStatistics::end_scrape_step(const Now& now, Scrape& scrape) {
  if (--scrape.open > 0) return;
  call::QueueMetrics metrics;
  metrics.queues.reserve(std::min(queues_.table()->all().size(), limits::kMetricQueues));
  for (const auto& [name, spec] : queues_.table()->all()) {
    if (metrics.queues.size() == limits::kMetricQueues) break;
    const Queue& queue = queues_.of(spec);
    const auto queued = this->queued(queue);
    const Micros oldest = queued > 0 ? queue.oldest_wait : Micros{0};
    metrics.queues.push_back(
        {.name = name,
         .suspended = spec.suspended,
         .queued = queued,
         .delayed = queue.length() - queued,
         .active = queue.running,
         .unconsumed = std::min(queue.unconsumed, queue.waiting),
         .unhandled = unhandled(now, name),
         .oldest_micros = static_cast<std::uint64_t>(oldest.count()),
         .totals = queue.totals,
         .target_wait_millis = static_cast<std::uint64_t>(spec.target_wait.count())});
  }
  scrape.done(std::move(metrics));
}

void QueueStatistics::explain(JobInfo& info, const Job& job) const {
  const Lane* lane = info.state == JobState::kQueued ? queues_.find(job.lane_name()) : nullptr;
  if (lane != nullptr && info.why.empty())
    info.why = waiting_.outgoing().contains(job.number) ? kIsSent : why_waits(*lane);
  if (const auto* rerouted = rerouted_.find(job.number)) info.why = why_rerouted(*rerouted);
  if (info.state == JobState::kActive) info.why = why_active(info);
  for (const auto* entry : storage_.workflows().facts().covering(job))
    info.stopping |= !is_terminal(job.state) && entry->fact.key.kind != FactKind::kAccepted;
  explain_parts(storage_.workflows(), info);
}

void QueueStatistics::explain(std::vector<JobInfo>& jobs) const {
  std::map<const Lane*, std::string> known;
  for (JobInfo& job : jobs) {
    if (job.state == JobState::kActive) job.why = why_active(job);
    explain_parts(storage_.workflows(), job);
    if (job.state != JobState::kQueued || !job.why.empty()) continue;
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

std::string QueueStatistics::why_oldest_waits(const LaneSet& topic) const {
  if (const auto* jobs = rerouted_.of(*topic.queue)) {
    for (const auto& [number, job] : *jobs) {
      if (&queues_.lane(job.lane).lane_set == &topic) return why_rerouted(job);
    }
  }
  const Lane* oldest = topic.heads.first().lane;
  return oldest != nullptr ? why_waits(*oldest) : "";
}

void QueueStatistics::explain_unconsumed(const LaneSet& topic, call::WaitingWork& work) const {
  Skip skip = skips_.of_unconsumed(topic);
  work.reason = skip.reason;
  work.detail = std::move(skip.why);
  work.related =
      skip.reason == "no_worker" ? nodes_.closest_topic(work.topic) : std::move(skip.subject);
}

std::string QueueStatistics::why_active(const JobInfo& job) const {
  auto why = reachability_.why_undelivered(job.number);
  if (!job.kill_at) return why;
  const auto kill = "it was stopped, and its kill is due at " + format_rfc3339(*job.kill_at);
  return why.empty() ? kill : fit_text(kill + "; " + why, limits::kErrorBytes);
}

std::string QueueStatistics::why_waits(const Queue& queue, const QueueScan::Oldest& first) const {
  if (const auto* jobs = rerouted_.of(queue); jobs != nullptr && jobs->contains(first.place.job)) {
    if (const auto& job = jobs->at(first.place.job); job.needs.tried.empty())
      return why_rerouted(job);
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
  if (takers < Dispatcher::Are::kAtLimit)
    return fit_text(skips_.of_unconsumed(lane.lane_set).why, limits::kErrorBytes);
  if (auto paused = health_.why_all_paused(lane.lane_set); !paused.empty()) return paused;
  if (lane.in && lane.in->next != &lane) {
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
  if (takers != Dispatcher::Are::kAtLimit) return why_busy(lane);
  if (auto why = skips_.why_at_limit(lane.lane_set); !why.empty()) return why;
  return "each node that consumes " + lane.topic + " holds as many jobs as " + queue + " allows";
}

// For a lane that is not the next one of its group.
std::string QueueStatistics::why_behind(const Lane& lane) const {
  const Group& group = *lane.in;
  const Queue& queue = *lane.queue;
  if (group.next != nullptr) return why_waits(*group.next);
  if (queue.elsewhere.in_group(group.name()) > 0)
    return "earlier jobs at node " + queue.elsewhere.node + " have not finished";
  if (lane.holding > 0) return "the job ahead keeps the key until its workflow has finished";
  if (group.paused != nullptr || lane.pausing > 0 || queue.running == 0) {
    const std::string why = "the job ahead waits for its next attempt";
    if (queue.parents > 0) return why + ", or for its workflow";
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
  const auto detail = skips_.why_busy(lane.lane_set);
  return "the consumers of " + lane.topic + " are busy" + (detail.empty() ? "" : ", and " + detail);
}

std::string QueueStatistics::why_rerouted(const ReroutedJobs::Entry& job) const {
  const auto windows = rerouted_.untried(queues_.lane(job.lane), job.needs);
  std::string why = "a worker cannot run the job, so it waits for a worker that has not tried it";
  if (!windows.empty()) why += ", such as " + nodes_.worker_name(windows.front()->key.node);
  return why;
}

}  // namespace headrace::job
