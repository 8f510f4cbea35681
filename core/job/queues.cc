#include "core/job/queues.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "core/base/check.h"

namespace headrace::job {
namespace {

bool takes(const TopicPattern& topics, const Lane& lane) {
  return !lane.topic.empty() && topics.matches(lane.topic);
}

std::size_t hash_of(const LaneName& name) {
  const std::hash<std::string_view> hash;
  return hash(name.topic) + (name.queue.empty() ? 0 : 31 * hash(name.queue)) +
         (name.key.empty() ? 0 : 961 * hash(name.key));
}

std::optional<std::string_view> group_of(const Lane& lane) {
  const auto type = lane.queue->spec.shape.type;
  if (lane.topic.empty()) return {};
  if (type == QueueType::kOrdered) return "";
  if (!lane.asked->key.empty()) return lane.asked->key;
  if (type == QueueType::kKeyed) return lane.topic;
  return {};
}

}  // namespace

bool Queues::follow(QueueTablePtr table) {
  const auto alike = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.shape == b.second.shape;
  };
  const bool reshaped = !table_ || !std::ranges::equal(table_->all(), table->all(), alike);
  if (reshaped) each_lane([this](Lane& lane) { leave_queue(lane); });
  table_ = std::move(table);
  for (Queue& queue : queues_) {
    queue.next_oldest.clear();
    queue.used &= table_->find(queue.spec.name) != nullptr;
  }
  for (const auto& [name, spec] : table_->all()) {
    Queue*& queue = by_name_[name];
    if (queue == nullptr)
      queue = &queues_.emplace_back(Queue{static_cast<QueueNumber>(queues_.size())});
    if (queue->spec.aging != spec.aging) {
      queue->ages_at = {};
      queue->aging_below = 0;
    }
    queue->spec = spec;
    if (name == kDefaultQueue) use(*queue);
    reopen(*queue);
  }
  ages_at_ = {};
  if (reshaped) each_lane([this](Lane& lane) { join_queue(lane); });
  return reshaped;
}

void Queues::join_queue(Lane& lane) {
  Queue& queue = *(lane.queue = &of(table_->of(lane.topic, lane.asked->queue)));
  use(queue);
  queue.unfinished += lane.unfinished;
  queue.waiting += lane.waiting.size();
  queue.running += lane.running;
  if (const auto name = group_of(lane)) {
    lane.in = std::make_unique<Lane::Membership>();
    lane.in->group = &queue.groups[std::string(*name)];
    ++lane.in->group->lanes;
    ++queue.grouped;
  }
  if (!queue.feeds.empty()) {
    by_pattern_.walk(lane.topic, [&](std::size_t, const std::vector<Feed*>& feeds) {
      for (Feed* feed : feeds) {
        if (feed->queue == &queue && takes(feed->topics, lane)) lane.feeds.push_back(feed);
      }
    });
  }
  changed(lane);
}

// One that has no jobs, or all of them: what it leaves in its group goes with that.
void Queues::leave_queue(Lane& lane) {
  Queue& queue = *lane.queue;
  offer(lane, 0);
  lane.feeds.clear();
  lane.figures = nullptr;
  queue.unfinished -= lane.unfinished;
  queue.waiting -= lane.waiting.size();
  queue.running -= lane.running;
  if (const auto name = group_of(lane)) {
    --queue.grouped;
    if (--lane.in->group->lanes == 0) queue.groups.erase(queue.groups.find(*name));
    lane.in.reset();
  }
}

Lane& Queues::make_lane(LaneNumber number, const LaneName& name) {
  if (number >= lanes_.size()) lanes_.resize(std::size_t{number} + 1);
  Lane& lane = *(lanes_[number] = std::make_unique<Lane>());
  lane.number = number;
  lane.topic = name.topic;
  lane.priority = name.priority;
  if (lane.name() != name) {
    lane.asked.edit() = {std::string(name.queue), std::string(name.key)};
    ++asking_lanes_;
  }
  by_hash_.emplace(hash_of(name), &lane);
  join_queue(lane);
  return lane;
}

Lane& Queues::restore(LaneNumber number, const LaneName& name) {
  Lane& lane = make_lane(number, name);
  lane.stored = true;
  return lane;
}

void Queues::restore_waiting(LaneNumber lane, std::uint64_t job) {
  constexpr std::size_t kEach = 24, kMost = 3'000'000;
  if (found_.size() >= std::min(kEach * lanes_.size(), kMost) || job - first_found_ > UINT32_MAX) {
    enter_found();
    first_found_ = job;
  }
  found_.emplace_back(lane, job - first_found_);
}

// Lane by lane, if they are many: to reach one of 100,000 takes longer than to enter twenty jobs there.
void Queues::enter_found() {
  const auto enter = [&](Lane& lane, std::uint32_t above) {
    ++lane.unfinished;
    lane.waiting.push({first_found_ + above, first_found_ + above});
  };
  if (found_.size() < lanes_.size()) {
    for (const auto& [number, above] : found_) enter(lane(number), above);
  } else {
    std::vector<std::uint32_t> ends(lanes_.size()), sorted(found_.size());
    for (const auto& [number, above] : found_) ++ends[number];
    std::exclusive_scan(ends.begin(), ends.end(), ends.begin(), 0U);
    for (const auto& [number, above] : found_) sorted[ends[number]++] = above;
    for (std::uint32_t number = 0, at = 0; number < ends.size(); ++number) {
      for (; at < ends[number]; ++at) enter(lane(number), sorted[at]);
    }
  }
  found_.clear();
}

void Queues::restored() {
  enter_found();
  found_.shrink_to_fit();
  for (auto number = static_cast<LaneNumber>(lanes_.size()); number-- > 0;) {
    if (Lane* lane = find(number)) {
      waiting_ += lane->waiting.size();
      if (lane->unfinished == 0) idle_.insert(number);
      lane->queue->unfinished += lane->unfinished;
      lane->queue->waiting += lane->waiting.size();
      lane->queue->running += lane->running;
      changed(*lane);
    } else {
      free_.push_back(number);
    }
  }
}

Lane* Queues::find(const LaneName& name) {
  for (auto [at, end] = by_hash_.equal_range(hash_of(name)); at != end; ++at) {
    if (at->second->name() == name) return at->second;
  }
  return nullptr;
}

Lane& Queues::admit(const LaneName& name) {
  Lane* lane = find(name);
  if (lane == nullptr) {
    if (free_.empty()) free_.push_back(static_cast<LaneNumber>(lanes_.size()));
    lane = &make_lane(free_.back(), name);
    free_.pop_back();
  }
  if (lane->unfinished++ == 0) idle_.erase(lane->number);
  ++lane->queue->unfinished;
  return *lane;
}

void Queues::came(Lane& lane) {
  ++waiting_;
  ++lane.queue->waiting;
  changed(lane);
}

void Queues::went(Lane& lane) {
  --waiting_;
  --lane.queue->waiting;
  changed(lane);
}

void Queues::push(Lane& lane, const Place& place) {
  lane.waiting.push(place);
  came(lane);
}

void Queues::push_ahead(Lane& lane, std::uint64_t job) {
  lane.waiting.put_back(ahead_of_all(job));
  came(lane);
}

void Queues::remove(Lane& lane, std::uint64_t job) {
  lane.waiting.remove(job);
  went(lane);
}

Place Queues::start(Lane& lane) {
  HEADRACE_CHECK(lane.offered > 0 && (!lane.strict() || lane.in->group->busy == 0));
  const Place first = lane.waiting.pop();
  ++lane.running;
  HEADRACE_CHECK(++lane.queue->running <= lane.queue->spec.concurrency);
  if (lane.queue->spec.interval != Nanos{}) pay(*lane.queue);
  went(lane);
  return first;
}

void Queues::stop(Lane& lane, std::optional<Place> back) {
  HEADRACE_CHECK(lane.running-- > 0);
  if (lane.queue->running-- == lane.queue->spec.concurrency) reopen(*lane.queue);
  if (back) {
    lane.waiting.put_back(*back);
    came(lane);
  } else if (lane.in) {
    changed(lane);
  }
}

void Queues::pause(Lane& lane) {
  ++lane.pausing;
  changed(lane);
}

void Queues::end_pause(Lane& lane, std::optional<Place> last) {
  HEADRACE_CHECK(lane.pausing-- > 0);
  if (!last) return changed(lane);
  lane.strict() ? lane.waiting.put_back(ahead_of_all(last->job)) : lane.waiting.push(*last);
  came(lane);
}

void Queues::finish(Lane& lane) {
  HEADRACE_CHECK(lane.unfinished > lane.running + lane.pausing + lane.waiting.size());
  --lane.queue->unfinished;
  if (--lane.unfinished == 0) idle_.insert(lane.number);
}

void Queues::forget_idle(const std::function<void(const Lane&)>& forgotten) {
  if (idle_.size() <= kIdleLanes) return;
  for (const auto number : std::exchange(idle_, {})) {
    const auto lane = std::move(lanes_[number]);
    forgotten(*lane);
    leave_queue(*lane);
    const auto [first, end] = by_hash_.equal_range(hash_of(lane->name()));
    by_hash_.erase(
        std::find_if(first, end, [&](const auto& one) { return one.second == lane.get(); }));
    if (lane->asked) --asking_lanes_;
    free_.push_back(number);
  }
}

JobFigures& Queues::figures_of(Lane& lane) {
  if (lane.figures != nullptr) return *lane.figures;
  auto& all = lane.queue->figures;
  const bool own = all.size() < limits::kQueueTopics || all.contains(lane.topic);
  return *(lane.figures = &all[own ? lane.topic : std::string(kOtherTopics)]);
}

void Queues::each_lane(const std::function<void(Lane&)>& use) {
  for (const auto& lane : lanes_) {
    if (lane) use(*lane);
  }
}

void Queues::each_lane(const Feed& feed, const std::function<void(Lane&)>& use) {
  const auto offer = [&](Lane& lane) {
    if (lane.queue == feed.queue && takes(feed.topics, lane)) use(lane);
  };
  if (feed.topics.form() != TopicPattern::Form::kTopic || asking_lanes_ > 0)
    return each_lane(offer);
  for (auto [at, end] = by_hash_.equal_range(hash_of({feed.topics.text()})); at != end; ++at)
    offer(*at->second);
}

Feed& Queues::open_feed(Queue& queue, const TopicPattern& topics) {
  auto& open = by_pattern_.at(topics);
  for (Feed* feed : open) {
    if (feed->queue == &queue) return *feed;
  }
  queue.feeds.insert(++last_feed_);
  Feed& feed = feeds_.emplace(last_feed_, Feed{last_feed_, &queue, topics}).first->second;
  open.push_back(&feed);
  each_lane(feed, [&](Lane& lane) {
    lane.feeds.push_back(&feed);
    feed.offered += lane.offered;
    if (lane.offered > 0) feed.ready.emplace(lane.rank, &lane);
  });
  return feed;
}

void Queues::close_feed(const Feed& feed) {
  each_lane(feed, [&](Lane& lane) { std::erase(lane.feeds, &feed); });
  std::erase(by_pattern_.at(feed.topics), &feed);
  by_pattern_.prune(feed.topics);
  feed.queue->feeds.erase(feed.number);
  feeds_.erase(FeedNumber{feed.number});
}

Feed* Queues::feed(FeedNumber number) {
  const auto at = feeds_.find(number);
  return at == feeds_.end() ? nullptr : &at->second;
}

}  // namespace headrace::job
