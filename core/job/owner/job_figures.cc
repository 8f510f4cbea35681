// How the queues stand, and why their jobs wait. A scan, and a lookup for each age that is told.
#include <algorithm>

#include "core/base/words.h"
#include "core/job/limited.h"
#include "core/job/owner/job_owner.h"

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

std::string JobOwner::why_waits(const Lane& lane) {
  const QueueSpec& spec = lane.queue->spec;
  const std::string queue = "queue " + spec.name;
  if (!lane.queue->halted.empty()) return lane.queue->halted;
  if (spec.suspended) return queue + " is suspended";
  if (queues_.reshaping() || lane.queue->outdated > 0)
    return "the options of the queues have changed, and the waiting jobs are being sorted again";
  const auto unreached = unreached_consumers(lane.lane_set);
  if (unreached.all) return unreached.why;
  const auto takers = dispatcher_.takers(lane.lane_set);
  if (takers == Dispatcher::Are::kNone) return "no node consumes " + lane.topic;
  if (takers == Dispatcher::Are::kBarred)
    return "the nodes that consume " + lane.topic +
           " are suspended, are on a drained host, serve only other queues, or are excluded by the "
           "`nodes` option of " +
           queue;
  if (auto paused = why_all_paused(lane.lane_set); !paused.empty()) return paused;
  if (const Group* group = lane.in ? lane.in->group : nullptr;
      group != nullptr && group->next != &lane) {
    const std::string behind =
        queue +
        (spec.shape.type == QueueType::kOrdered ? " runs jobs" : " runs the jobs of each key") +
        " in order, and ";
    if (group->next != nullptr) return behind + why_waits(*group->next);
    if (lane.queue->elsewhere.in_group(group->name) > 0)
      return behind + "earlier jobs at node " + lane.queue->elsewhere.node + " have not finished";
    const bool pauses = lane.pausing > 0 || lane.queue->running == 0;
    if (pauses) {
      return behind + "the job ahead waits for its next attempt" +
             (rerouted_.contains(lane.queue->number) ? ", or for a worker that has not tried it"
                                                     : "");
    }
    if (detached_.empty()) return behind + "the job ahead has not finished";
    return behind +
           "the job ahead has not finished; if its worker was lost, it is requeued after " +
           format_duration(place_is_kept_for(spec.lease));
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
  for (const Window* window : dispatcher_.windows_for(lane.lane_set)) {
    if (!window->in_service() || !window->slowdown.active()) continue;
    return "worker " + worker_name(window->key.node) + " is slowed down, because it failed " +
           std::to_string(window->health.failures_in_a_row()) +
           " jobs in a row, and no other consumer of " + lane.topic + " has room";
  }
  const auto keeps_slots = [](const Window* window) {
    return window->open() && window->consumer->kept && window->consumer->kept->waiting > 0;
  };
  if (std::ranges::any_of(dispatcher_.windows_for(lane.lane_set), keeps_slots)) {
    return "the consumers of " + lane.topic +
           " are busy, and handlers that wait for other jobs keep their slots for those jobs";
  }
  return "the consumers of " + lane.topic + " are busy";
}

QueueConsumer JobOwner::consumer_row(const Now& now, const Window& window) const {
  const WorkerHealth& health = window.health;
  QueueConsumer row{window.key.node,     nodes_.at(window.key.node).facts.name,
                    window.key.consumer, window.ready_set->topics.text(),
                    window.slots,        window.share->most == 0,
                    window.runs};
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
void JobOwner::list_consumers(const Now& now, const std::map<const Queue*, QueueInfo*>& infos,
                              bool all) {
  for (const auto& [key, window] : dispatcher_.all()) {
    const bool fails = window.health.failures_in_a_row() > 0;
    if (!fails && !all) continue;
    const auto info = infos.find(window.queue);
    if (info == infos.end() || !takes_part(window, *queues_.table())) continue;
    if (fails) info->second->failing.push_back(consumer_row(now, window));
    if (all) info->second->consumers.push_back(consumer_row(now, window));
  }
}

std::uint64_t JobOwner::unhandled(const Now& now, const std::string& queue) {
  const std::string ended_in = queue == kDefaultQueue ? "" : queue;
  journal_.segments().horizon(journal_.time(now));  // Drops the jobs that are past their retention.
  return journal_.segments().history().unhandled(ended_in) + memory_jobs_.unhandled(ended_in);
}

struct JobOwner::Viewing {
  QueueView view;
  Viewed done;
  std::size_t open = 1;  // lookups, and who asks for them

  void close_one() {
    if (--open == 0) done(std::move(view));
  }
};

void JobOwner::find_age(Turn& turn, const std::shared_ptr<Viewing>& viewing,
                        const std::optional<QueueScan::Oldest>& oldest,
                        std::optional<Micros>& age) {
  if (!oldest) return;
  ++viewing->open;
  seize(turn, oldest->place.job, false, [viewing, &age](Turn& later, const Result<JobPtr>& job) {
    if (job) age = std::max(later.wall - (*job)->due.value_or((*job)->added), Micros{0});
    viewing->close_one();
  });
}

void JobOwner::view(Turn& turn, const std::string& only, Viewed done) {
  const QueueTable& table = *queues_.table();
  if (!only.empty()) {
    if (table.find(only) == nullptr) return done(fail(no_such_queue(only)));
    queues_.use(queues_.of(*table.find(only)));  // so that its consumers are known
    open_new_windows(turn);
  }
  const auto joinable = std::ranges::find_if(
      scans_, [&](const auto& one) { return !one.first.begun() && one.first.detailed() == only; });
  if (joinable != scans_.end()) return joinable->second.push_back(std::move(done));
  scans_.emplace_back(QueueScan(only), std::vector{std::move(done)});
  if (scans_.size() == 1 && queues_.settled()) continue_scan(turn);
}

void JobOwner::continue_scan(Turn& turn) {
  if (queues_.reshaping() || !scans_.front().first.count_some(queues_, dispatcher_)) return;
  auto [scan, callers] = std::move(scans_.front());
  scans_.pop_front();
  for (Viewed& done : callers) report(turn, scan, std::move(done));
}

void JobOwner::report(Turn& turn, const QueueScan& scan, Viewed done) {
  const QueueTable& table = *queues_.table();
  const std::string& only = scan.detailed();
  if (!only.empty() && table.find(only) == nullptr) return done(fail(no_such_queue(only)));
  const auto viewing = std::make_shared<Viewing>(Viewing{{}, std::move(done)});
  const auto tell = [&](JobFigures& figures, const QueueScan::Sum& sum) {
    figures = sum.figures;
    find_age(turn, viewing, sum.first, figures.oldest);
    find_age(turn, viewing, sum.first_unconsumed, figures.oldest_unconsumed);
  };
  viewing->view.suspended_nodes.assign(table.suspended_nodes().begin(),
                                       table.suspended_nodes().end());
  viewing->view.queues.reserve(table.all().size());  // lookups refer to them
  std::map<const Queue*, QueueInfo*> infos;
  for (const auto& [name, spec] : table.all()) {
    if (!only.empty() && name != only) continue;
    const Queue& queue = queues_.of(spec);
    auto sum = scan.of(queue);
    std::map<std::string, QueueScan::Sum, std::less<>> topics;
    if (name == only) topics = scan.topics_of(queue);
    count_rerouted(queue, sum, &topics);
    QueueInfo& info = viewing->view.queues.emplace_back(
        QueueInfo{name, std::string(type_name(spec.shape.type)), spec.given});
    infos[&queue] = &info;
    if (const auto at = rerouted_.find(queue.number);
        at != rerouted_.end() && sum.first && at->second.contains(sum.first->place.job)) {
      info.why = why_rerouted(queue);
    } else if (const Lane* first = sum.first ? queues_.find(sum.first->lane) : nullptr) {
      info.why = why_waits(*first);
    }
    tell(info.figures, sum);
    info.figures.succeeded_last_hour = queue.recent_successes.last_hour(turn.mono);
    info.figures.unhandled = unhandled(turn, name);
    info.topics.reserve(topics.size());
    for (const auto& [topic, part] : topics)
      tell(info.topics.emplace_back(QueuePart{topic}).figures, part);
  }
  list_consumers(turn, infos, !only.empty());
  viewing->close_one();
}

void JobOwner::tell_why(std::vector<JobInfo>& jobs) {
  std::map<const Lane*, std::string> known;
  for (JobInfo& job : jobs) {
    if (job.state == JobState::kActive) job.why = why_undelivered(job.number);
    if (job.state != JobState::kQueued) continue;
    if (const Rerouted* rerouted = find_rerouted(job.number)) {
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

}  // namespace headrace::job
