#include "core/job/owner/tables/consumer_nodes.h"

#include <algorithm>

#include "core/base/words.h"
#include "core/queue/node_limits.h"
#include "core/rows/hosts.h"

namespace headrace::job {
namespace {

constexpr std::size_t kRememberedDepartures = 64;  // Workers for the same jobs count as one.

bool has_place(const NodeFacts& node, const QueueSpec& queue) {
  return queue.places_at(node.tags, node.cores) > 0;
}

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

void ConsumerNodes::set(Turn& turn, const NodeId& node, Entry entry) {
  if (entry.consumers.empty()) {
    nodes_.erase(node);
    return;
  }
  open_windows(turn, node, nodes_[node] = std::move(entry));
  const NodeFacts& facts = nodes_.at(node).facts;
  storage_.journal().worker_names().remember(
      node, display_name(host_of(facts.name, facts.tags), facts.name),
      [this](const NodeId& other) { return nodes_.contains(other); }, facts.is_leaf);
}

void ConsumerNodes::set_away(const NodeId& node) {
  if (const auto at = nodes_.find(node); at != nodes_.end()) at->second.away = true;
}

void ConsumerNodes::erase_older(const NodeId& node, Incarnation life) {
  if (const Entry* entry = find(node); entry != nullptr && entry->life < life) nodes_.erase(node);
}

void ConsumerNodes::forget(const NodeId& node) {
  ++forgotten_;
  nodes_.erase(node);
}

const ConsumerNodes::Entry* ConsumerNodes::find(const NodeId& node) const {
  const auto at = nodes_.find(node);
  return at != nodes_.end() ? &at->second : nullptr;
}

bool ConsumerNodes::is_drained(const NodeFacts& node) const {
  return queues_.table()->drained_hosts().contains(host_of(node.name, node.tags));
}

std::string ConsumerNodes::suspended_as(const NodeId& id, const NodeFacts& node) const {
  const auto& suspended = queues_.table()->suspended_nodes();
  if (suspended.contains(node.name)) return node.name;
  return suspended.contains(id.hex()) ? id.hex() : "";
}

void ConsumerNodes::note_departure(WallTime now, const NodeId& node) {
  const Entry* entry = find(node);
  if (entry == nullptr || entry->away) return;
  std::vector<TopicPattern> patterns;
  for (const auto& advert : entry->consumers) {
    if (auto pattern = TopicPattern::parse(advert.topics)) patterns.push_back(std::move(*pattern));
  }
  if (patterns.empty()) return;
  Departure departure{TopicSet(std::move(patterns)), worker_name(node), entry->facts, now};
  std::erase_if(departures_, [&](const Departure& one) {
    return one.topics == departure.topics &&
           std::ranges::all_of(queues_.all(), [&](const Queue& queue) {
             return has_place(one.facts, queue.spec) == has_place(departure.facts, queue.spec);
           });
  });
  departures_.push_front(std::move(departure));
  if (departures_.size() > kRememberedDepartures) departures_.pop_back();
}

const ConsumerNodes::Departure* ConsumerNodes::last_worker_of(std::string_view topic,
                                                              const QueueSpec& queue) const {
  const auto found = std::ranges::find_if(departures_, [&](const Departure& one) {
    return one.topics.matches(topic) && has_place(one.facts, queue);
  });
  return found != departures_.end() ? &*found : nullptr;
}

std::string ConsumerNodes::closest_topic(std::string_view topic) const {
  std::set<std::string> topics;
  for (const auto& [id, node] : nodes_) {
    if (node.away) continue;
    for (const auto& advert : node.consumers) topics.insert(advert.topics);
  }
  return closest_word(topic, {topics.begin(), topics.end()});
}

std::string ConsumerNodes::worker_name(const NodeId& node) const {
  const Entry* entry = find(node);
  if (entry == nullptr || entry->facts.name.empty()) return node.hex();
  return display_name(host_of(entry->facts.name, entry->facts.tags), entry->facts.name);
}

Result<void> ConsumerNodes::check_kill(const Job& job, const Window* window) const {
  const Dispatch& dispatch = *job.dispatch;
  const Entry* node = find(dispatch.consumer);
  std::optional<bool> can_kill;
  if (window != nullptr) {  // A window outlasts the advert of a consumer that drains.
    can_kill = window->can_kill;
  } else if (node != nullptr && !node->away && node->life == dispatch.consumer_incarnation) {
    const auto advert =
        std::ranges::find(node->consumers, dispatch.consumer_number, &ConsumerAdvert::number);
    if (advert != node->consumers.end()) can_kill = advert->can_kill;
  }
  if (can_kill.value_or(false)) return {};
  const auto refusal = [&](const char* why) {
    return "cannot kill job " + job.id.hex() + ": its worker " + worker_name(dispatch.consumer) +
           ' ' + why + "; a stop without a kill still works";
  };
  if (!can_kill) return fail(Code::kUnreachable, refusal("is offline, or has stopped taking jobs"));
  return fail(Code::kInvalid, refusal("cannot kill it, because a kill needs a shell worker, or "
                                      "`headrace worker` without --foreground"));
}

void ConsumerNodes::open_all_windows(Turn& turn) {
  for (const auto& [id, node] : nodes_) open_windows(turn, id, node);
}

void ConsumerNodes::open_windows(Turn& turn, const NodeId& id, const Entry& node) {
  if (node.away) return;
  const StoreId& store = storage_.numbers().store();
  const auto suffix = store.raw() == storage_.self().raw() ? "" : "@" + store.hex();
  const bool rests = is_drained(node.facts) || !suspended_as(id, node.facts).empty();
  const NodeLimits shares(node.facts.tags);
  for (Queue& queue : queues_.all()) {
    if (!queue.used) continue;
    const auto& name = window_names_.emplace(queue.spec.name + suffix, queue.number).first->first;
    for (const auto& advert : node.consumers) {
      if (dispatcher_.find({id, advert.number, queue.number}) != nullptr) continue;
      if (!TopicPattern::parse(advert.topics)) continue;
      dispatcher_.open(
          {.key = {id, advert.number, queue.number},
           .id = {advert.number, name},
           .life = node.life,
           .sender = WindowSender(incarnation_, forgotten_ << 32),
           .queue = &queue,
           .slots = std::max(advert.parallel, 1U),
           .can_kill = advert.can_kill,
           .is_remote = advert.is_remote,
           .label = advert.label,
           .host = advert.label.empty() ? "" : host_of(node.facts.name, node.facts.tags),
           .is_reserved = shares.has_place() && shares.of(queue.spec.name) == NodeLimits::kNone,
           .heard = turn.mono},
          advertised_topics(node.consumers, advert.number));
    }
    const auto most = rests ? 0 : queue.spec.places_at(node.facts.tags, node.facts.cores);
    dispatcher_.limit(turn, id, queue, most);
  }
}

Window* ConsumerNodes::find_window(const NodeId& node, const wire::WindowId& id) {
  const auto queue = window_names_.find(id.queue);
  if (queue == window_names_.end()) return nullptr;
  return dispatcher_.find({node, id.consumer, queue->second});
}

bool ConsumerNodes::has_got_job(const NodeId& node, std::string_view queue) const {
  return std::ranges::any_of(dispatcher_.of(node), [queue](const Window* window) {
    return window->queue->spec.name == queue && window->newest != 0;
  });
}

std::uint64_t ConsumerNodes::unfinished_for_others() const {
  std::map<std::string_view, TopicPattern> patterns;
  for (const auto& [id, node] : nodes_) {
    if (id == storage_.self() || node.away) continue;
    for (const auto& consumer : node.consumers) {
      if (auto pattern = TopicPattern::parse(consumer.topics))
        patterns.emplace(consumer.topics, std::move(*pattern));
    }
  }
  if (patterns.empty()) return 0;
  std::uint64_t jobs = 0;
  for (const auto& [name, lane_set] : queues_.lane_sets()) {
    const std::string& topic = name.topic;
    const auto takes = [&](const auto& pattern) { return pattern.second.matches(topic); };
    if (lane_set.unfinished > 0 && std::ranges::any_of(patterns, takes))
      jobs += lane_set.unfinished;
  }
  return jobs;
}

}  // namespace headrace::job
