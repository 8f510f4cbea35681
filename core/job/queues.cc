#include "core/job/queues.h"

#include <algorithm>
#include <numeric>
#include <queue>
#include <utility>

#include "core/base/check.h"

namespace headrace::job {
namespace {

bool takes(const TopicPattern& topics, const Lane& lane) {
  return !lane.topic.empty() && topics.matches(lane.topic);
}

}  // namespace

Queues::Queues(std::vector<QueueConfig> named) : queues_(std::move(named)) {
  queues_.push_back(
      {std::string(kDefaultQueue), *TopicPattern::parse("*"), std::make_shared<Unordered>()});
}

Lane& Queues::make_lane(LaneNumber number, std::string_view topic, std::uint8_t priority) {
  if (number >= lanes_.size()) lanes_.resize(std::size_t{number} + 1);
  Lane& lane = *(lanes_[number] = std::make_unique<Lane>());
  lane.number = number;
  lane.topic = topic;
  lane.priority = priority;
  while (lane.queue + 1 < size() && !takes(queues_[lane.queue].topics, lane)) ++lane.queue;
  by_topic_.emplace(lane.topic, &lane);
  if (feeds_.empty()) return lane;
  by_pattern_.walk(topic, [&](std::size_t, const std::vector<Feed*>& feeds) {
    for (Feed* feed : feeds) {
      if (feed->queue == lane.queue && takes(feed->topics, lane)) lane.feeds.push_back(feed);
    }
  });
  return lane;
}

Lane& Queues::restore(LaneNumber number, std::string_view topic, std::uint8_t priority) {
  Lane& lane = make_lane(number, topic, priority);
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
      offer(*lane);
    } else {
      free_.push_back(number);
    }
  }
}

Lane& Queues::admit(std::string_view topic, std::uint8_t priority) {
  Lane* lane = nullptr;
  for (auto [at, end] = by_topic_.equal_range(topic); at != end; ++at) {
    if (at->second->priority == priority) lane = at->second;
  }
  if (lane == nullptr) {
    if (free_.empty()) free_.push_back(static_cast<LaneNumber>(lanes_.size()));
    lane = &make_lane(free_.back(), topic, priority);
    free_.pop_back();
  }
  if (lane->unfinished++ == 0) idle_.erase(lane->number);
  return *lane;
}

void Queues::push(Lane& lane, const Place& place) {
  lane.waiting.push(place);
  ++waiting_;
  offer(lane);
}

Place Queues::start(Lane& lane) {
  const Place first = lane.waiting.pop();
  --waiting_;
  ++lane.running;
  offer(lane);
  return first;
}

void Queues::stop(Lane& lane, std::optional<Place> back) {
  HEADRACE_CHECK(lane.running-- > 0);
  if (back) {
    lane.waiting.put_back(*back);
    ++waiting_;
  }
  offer(lane);
}

void Queues::finish(Lane& lane) {
  HEADRACE_CHECK(lane.unfinished > lane.running + lane.waiting.size());
  if (--lane.unfinished == 0) idle_.insert(lane.number);
}

void Queues::forget_idle(const std::function<void(const Lane&)>& forgotten) {
  if (idle_.size() <= kIdleLanes) return;
  for (const auto number : std::exchange(idle_, {})) {
    const auto lane = std::move(lanes_[number]);
    forgotten(*lane);
    const auto [first, end] = by_topic_.equal_range(lane->topic);
    by_topic_.erase(
        std::find_if(first, end, [&](const auto& one) { return one.second == lane.get(); }));
    free_.push_back(number);
  }
}

void Queues::offer(Lane& lane) {
  const QueuePolicy& policy = *queues_[lane.queue].policy;
  const auto offered = std::min(policy.may_start(lane), lane.waiting.size());
  const Rank rank = offered > 0 ? policy.rank(lane, lane.waiting.front()) : Rank{};
  for (Feed* feed : lane.feeds) {
    feed->offered += offered - lane.offered;
    if (offered > lane.offered && !std::exchange(feed->grown, true)) grown_.push_back(feed->number);
    if (rank == lane.rank) continue;
    auto& ready = feed->ready;
    // The first one goes to the end, as a rule.
    if (lane.offered > 0)
      ready.erase(ready.begin()->second == &lane ? ready.begin() : ready.find(lane.rank));
    if (offered > 0) ready.emplace_hint(ready.end(), rank, &lane);
  }
  lane.offered = offered;
  lane.rank = rank;
}

void Queues::each_lane(const Feed& feed, const std::function<void(Lane&)>& use) {
  const auto offer = [&](Lane* lane) {
    if (lane != nullptr && lane->queue == feed.queue && takes(feed.topics, *lane)) use(*lane);
  };
  if (feed.topics.form() == TopicPattern::Form::kTopic) {
    for (auto [at, end] = by_topic_.equal_range(feed.topics.text()); at != end; ++at)
      offer(at->second);
  } else {
    for (const auto& lane : lanes_) offer(lane.get());
  }
}

Feed& Queues::open_feed(QueueNumber queue, const TopicPattern& topics) {
  auto& open = by_pattern_.at(topics);
  for (Feed* feed : open) {
    if (feed->queue == queue) return *feed;
  }
  ++last_feed_;
  Feed& feed = feeds_.emplace(last_feed_, Feed{last_feed_, queue, topics}).first->second;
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
  feeds_.erase(FeedNumber{feed.number});
}

Feed* Queues::feed(FeedNumber number) {
  const auto at = feeds_.find(number);
  return at == feeds_.end() ? nullptr : &at->second;
}

std::vector<FeedNumber> Queues::take_grown() {
  for (const auto number : grown_) {
    if (Feed* open = feed(number)) open->grown = false;
  }
  return std::exchange(grown_, {});
}

std::vector<std::uint64_t> Queues::upcoming(const Feed& feed, std::size_t most) const {
  struct Next {
    Rank rank;
    const Lane* lane;
    PlaceList::Walk rest;
    bool operator<(const Next& other) const { return rank > other.rank; }
  };
  std::priority_queue<Next> begun;
  const auto go_on = [&](const Lane* lane, PlaceList::Walk walk) {
    if (!walk.more()) return;
    const Rank rank = queues_[feed.queue].policy->rank(*lane, walk.next());
    begun.push({rank, lane, walk});
  };
  std::vector<std::uint64_t> jobs;
  for (auto other = feed.ready.begin(); jobs.size() < most;) {
    if (other != feed.ready.end() && (begun.empty() || other->first < begun.top().rank)) {
      PlaceList::Walk walk(other->second->waiting);
      jobs.push_back(walk.next().job);
      go_on(other++->second, walk);
    } else if (!begun.empty()) {
      const Next first = begun.top();
      begun.pop();
      jobs.push_back(first.rank.place.job);
      go_on(first.lane, first.rest);
    } else {
      break;
    }
  }
  return jobs;
}

}  // namespace headrace::job
