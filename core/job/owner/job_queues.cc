// What the queues' options, and the nodes that consume, mean for the windows.
#include "core/job/owner/job_owner.h"
#include "core/rows/hosts.h"
#include "headrace/limits/fields.h"

namespace headrace::job {
namespace {

// A consumer with several patterns has one advert for each pattern.
// At least one of them must be valid.
TopicSet advertised_topics(const std::vector<ConsumerAdvert>& adverts, ConsumerNumber consumer) {
  std::vector<TopicPattern> patterns;
  for (const auto& advert : adverts) {
    if (advert.number != consumer) continue;
    if (auto pattern = TopicPattern::parse(advert.topics)) patterns.push_back(std::move(*pattern));
  }
  return TopicSet(std::move(patterns));
}

}  // namespace

void JobOwner::set_consumers(Turn& turn, const NodeId& node, Incarnation life,
                             const std::vector<ConsumerAdvert>& adverts, NodeFacts facts) {
  std::set<ConsumerNumber> named;
  for (const auto& advert : adverts) named.insert(advert.number);
  for (Window* window : dispatcher_.of(node)) {
    if (window->life != life) {
      drop_window(turn, *window, Proof::kRestarted);
    } else if (!named.contains(window->key.consumer)) {
      dispatcher_.retire(*window);
    }
  }
  if (adverts.empty()) {
    nodes_.erase(node);
  } else {
    open_windows(turn, node, nodes_[node] = {life, adverts, std::move(facts)});
    remember_worker(node, nodes_.at(node).facts);
  }
}

// With each queue that has had jobs; and tells them how many the node may hold.
void JobOwner::open_windows(Turn& turn, const NodeId& id, const ConsumingNode& node) {
  if (node.away) return;
  const StoreId& store = journal_.numbers().store();
  const auto suffix = store.raw() == config_.self.raw() ? "" : "@" + store.hex();
  const auto& suspended = queues_.table()->suspended_nodes();
  const bool rests =
      suspended.contains(node.facts.name) || suspended.contains(id.hex()) ||
      queues_.table()->drained_hosts().contains(host_of(node.facts.name, node.facts.tags));
  for (Queue& queue : queues_.all()) {
    if (!queue.used) continue;
    const auto& name = window_names_.emplace(queue.spec.name + suffix, queue.number).first->first;
    for (const auto& advert : node.consumers) {
      if (dispatcher_.find({id, advert.number, queue.number}) != nullptr) continue;
      if (!TopicPattern::parse(advert.topics)) continue;
      dispatcher_.open({.key = {id, advert.number, queue.number},
                        .id = {advert.number, name},
                        .life = node.life,
                        .sender = WindowSender(config_.incarnation, forgotten_ << 32),
                        .queue = &queue,
                        .slots = std::max(advert.parallel, 1U),
                        .takes_orders = supports(node.facts.level, Feature::kJobOrders),
                        .takes_level = supports(node.facts.level, Feature::kLargeOutputs),
                        .heard = turn.mono},
                       advertised_topics(node.consumers, advert.number));
    }
    dispatcher_.limit(turn, id, queue,
                      rests ? 0 : queue.spec.places_at(node.facts.tags, node.facts.cores));
  }
}

void JobOwner::open_new_windows(Turn& turn) {
  if (!queues_.take_newly_used()) return;
  for (const auto& [id, node] : nodes_) open_windows(turn, id, node);
}

void JobOwner::set_queues(Turn& turn, const QueueTablePtr& table) {
  for (const auto& [run, wait] : waits_.all()) end_loans(run);  // runs may change their queues
  places_.dissolve();
  return_all_to_lanes();
  const auto before = queues_.table();
  journal_.segments().follow(table);
  const bool reshaped = queues_.follow(table);
  for (auto at = active_.begin(); reshaped && at != active_.end(); ++at) {
    Active& active = at.value();
    Lane& lane = queues_.lane(active.job->lane);
    queues_.settle(lane);
    --active.share->held;
    active.share = &dispatcher_.share(active.job->dispatch->consumer, *lane.queue);
    ++active.share->held;
  }
  for (const auto& [id, node] : nodes_) open_windows(turn, id, node);
  // What has not begun was given out by other rules.
  std::set<const Window*> outdated;
  for (auto& [key, window] : dispatcher_.all()) {
    dispatcher_.changed(window);
    const QueueSpec* was = before->find(window.queue->spec.name);
    if (!reshaped && was != nullptr && was->given == window.queue->spec.given) continue;
    Dispatcher::recall_all(turn, window);
    outdated.insert(&window);
  }
  take_back(turn, unsent([&](const Window* window) {
              return outdated.contains(window) || window->share->most == 0;
            }));
}

// Drops the oldest of queues that are too long, some at a time.
void JobOwner::shorten_queues(Turn& turn) {
  if (shortening_ > 0 || !queues_.table()->shapes_adds() || turn.mono < shorten_at_) return;
  if (queues_.reshaping()) return;
  for (Queue& queue : queues_.all()) {
    const auto excess = [this, &queue] { return excess_of(queue); };
    if (excess() == 0) continue;
    const auto is_sent = [this](std::uint64_t number) { return sent_.contains(number); };
    for (const auto number :
         Queues::oldest(queue, std::min(excess(), limits::kChangedJobs), is_sent)) {
      ++shortening_;
      seize(turn, number, false, [this, &queue, excess](Turn& later, const Result<JobPtr>& job) {
        --shortening_;
        if (job ? sent_.contains((*job)->number) : job.error().code != Code::kNotFound)
          shorten_at_ = later.mono + Millis{1000};
        if (!job || !waits(**job) || excess() == 0) return;
        if ((*job)->delayed(later.wall, journal_.time(later))) return;  // it has run meanwhile
        end_waiting(later, *job, JobState::kDropped,
                    "it was the oldest in queue " + queue.spec.name +
                        ", which was longer than its max_length");
      });
    }
  }
}

}  // namespace headrace::job
