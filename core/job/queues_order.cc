// What may start next: by a lane's group, its rank, and the limits of its queue.
#include <algorithm>
#include <queue>

#include "core/job/queues.h"

namespace headrace::job {
namespace {

constexpr Millis kRateSlack{5};          // timers are late, and a rate is not to suffer for it
constexpr std::size_t kGroupAhead = 64;  // one at a time is slower than reading

MonoTime paid_until(const Queue& queue, MonoTime now) {
  return std::max(queue.paid, now - queue.spec.interval - kRateSlack);
}

// Of the lower priorities, that which has waited longest, if it has aged.
Lane* aged_lane(const Feed& feed) {
  Lane* oldest = nullptr;
  auto below = feed.queue->old_below;
  for (auto at = feed.ready.begin(); at != feed.ready.end();) {
    at = feed.ready.lower_bound({at->first.tier + 1});
    if (at == feed.ready.end() || at->first.place.place >= below) continue;
    below = at->first.place.place;
    oldest = at->second;
  }
  return oldest;
}

// Walks through several lanes at once, by rank.
class Merge final {
 public:
  struct Next {
    Rank rank;
    PlaceList::Walk rest;
    std::size_t left;
    bool operator<(const Next& other) const { return rank > other.rank; }
  };

  void add(Next next) {
    if (!next.rest.more() || next.left-- == 0) return;
    next.rank.place = next.rest.next();
    begun_.push(next);
  }
  bool empty() const { return begun_.empty(); }
  const Rank& first() const { return begun_.top().rank; }
  Next take() {
    const Next first = begun_.top();
    begun_.pop();
    return first;
  }

 private:
  std::priority_queue<Next> begun_;
};

}  // namespace

void Queues::changed(Lane& lane) {
  if (!lane.in) return offer(lane, lane.waiting.size());
  auto& [group, head, busy] = *lane.in;
  group->busy -= busy;
  group->busy += busy = lane.running + (lane.strict() ? lane.pausing : 0);
  if (const auto first = lane.waiting.empty() ? std::nullopt : std::optional(lane.waiting.front());
      first != head) {
    if (head) group->heads.erase(*head);
    if (first) group->heads.emplace(*first, &lane);
    head = first;
  }
  const auto most = std::max<std::uint64_t>(lane.queue->spec.shape.per_key, 1);
  Lane* next = group->busy < most && !group->heads.empty() ? group->heads.begin()->second : nullptr;
  if (group->next != nullptr && group->next != next) offer(*group->next, 0);
  if (next != nullptr) offer(*next, std::min(most - group->busy, next->waiting.size()));
  group->next = next;
}

void Queues::offer(Lane& lane, std::uint64_t jobs) {
  Rank rank = jobs > 0 ? lane.rank : Rank{};
  if (const Place first = jobs > 0 ? lane.waiting.front() : Place{}; first != rank.place) {
    const bool in_turns = lane.queue->spec.shape.type == QueueType::kRoundRobin;
    rank = {9U - lane.priority, in_turns ? ++rounds_ : 0, first};
  }
  for (Feed* feed : lane.feeds) {
    feed->offered += jobs - lane.offered;
    if (jobs > lane.offered) grow(*feed);
    if (rank == lane.rank) continue;
    auto& ready = feed->ready;
    // The first one goes to the end, as a rule.
    if (lane.offered > 0)
      ready.erase(ready.begin()->second == &lane ? ready.begin() : ready.find(lane.rank));
    if (jobs > 0) ready.emplace_hint(ready.end(), rank, &lane);
  }
  lane.offered = jobs;
  lane.rank = rank;
}

void Queues::grow(Feed& feed) {
  if (!std::exchange(feed.grown, true)) grown_.push_back(feed.number);
}

std::vector<FeedNumber> Queues::take_grown() {
  for (const auto number : grown_) {
    if (Feed* open = feed(number)) open->grown = false;
  }
  return std::exchange(grown_, {});
}

std::uint64_t Queues::room(const Queue& queue) const {
  const QueueSpec& spec = queue.spec;
  if (held_ || !queue.halted.empty() || spec.suspended || queue.running >= spec.concurrency)
    return 0;
  const auto free = spec.concurrency - queue.running;
  if (spec.interval == Nanos{}) return free;
  return std::min(free,
                  static_cast<std::uint64_t>((now_ - paid_until(queue, now_)) / spec.interval));
}

void Queues::pay(Queue& queue) {
  queue.paid = paid_until(queue, now_) + queue.spec.interval;
  queue.opens_at = queue.paid + queue.spec.interval;
  opens_at_ = std::min(opens_at_, queue.opens_at);
}

void Queues::reopen(Queue& queue) {
  const auto next = queue.paid + queue.spec.interval;
  queue.opens_at = next > now_ ? next : kNever;
  opens_at_ = std::min(opens_at_, queue.opens_at);
  for (const auto number : queue.feeds) {
    if (Feed& open = feeds_.at(number); open.offered > 0) grow(open);
  }
}

void Queues::hold(bool held) {
  if (std::exchange(held_, held) == held) return;
  for (Queue& queue : queues_) reopen(queue);
}

void Queues::halt(Queue& queue, std::string why) {
  const bool goes_on = !queue.halted.empty() && why.empty();
  queue.halted = std::move(why);
  if (goes_on) reopen(queue);
}

void Queues::advance(MonoTime now, std::uint64_t next_job) {
  now_ = now;
  if (now < opens_at_ && now < ages_at_) return;
  opens_at_ = ages_at_ = kNever;
  for (Queue& queue : queues_) {
    if (queue.opens_at <= now) reopen(queue);
    if (queue.ages_at <= now) {
      queue.old_below = std::exchange(queue.aging_below, next_job);
      queue.ages_at = now + queue.spec.aging;
    }
    opens_at_ = std::min(opens_at_, queue.opens_at);
    ages_at_ = std::min(ages_at_, queue.ages_at);
  }
}

Lane& Queues::next(const Feed& feed) {
  Lane* aged = feed.starts % kOldShare == kOldShare - 1 ? aged_lane(feed) : nullptr;
  return aged != nullptr ? *aged : *feed.ready.begin()->second;
}

std::vector<std::uint64_t> Queues::upcoming(const Feed& feed, std::size_t most) const {
  if (feed.ready.empty()) return {};
  std::vector<std::uint64_t> jobs{next(feed).rank.place.job};
  const auto take = [&](const Place& place) {
    if (place.job != jobs.front()) jobs.push_back(place.job);
  };
  if (const Lane* aged = aged_lane(feed)) {
    for (PlaceList::Walk walk(aged->waiting);
         walk.more() && jobs.size() < std::min(most / kOldShare, kGroupAhead);)
      take(walk.next());
  }
  const auto in_group = std::clamp<std::size_t>(most / (feed.queue->grouped + 1), 1, kGroupAhead);
  Merge merge;
  auto rounds = rounds_;
  for (auto other = feed.ready.begin(); jobs.size() < most;) {
    if (other != feed.ready.end() && (merge.empty() || other->first < merge.first())) {
      const Lane& lane = *other++->second;
      merge.add({lane.rank, PlaceList::Walk(lane.waiting), lane.strict() ? in_group : most});
    }
    if (merge.empty()) break;
    auto first = merge.take();
    take(first.rank.place);
    if (first.rank.round != 0) first.rank.round = ++rounds;
    merge.add(first);
  }
  return jobs;
}

// A look at all lanes finds enough to be worth it.
std::vector<std::uint64_t> Queues::take_oldest(Queue& queue, std::size_t most) {
  auto& known = queue.next_oldest;
  if (known.empty()) {
    const auto sought = most + lanes() / 64;
    Merge merge;
    each_lane([&](const Lane& lane) {
      if (lane.queue == &queue) merge.add({{}, PlaceList::Walk(lane.waiting), sought});
    });
    for (; known.size() < sought && !merge.empty(); merge.add(merge.take()))
      known.push_back(merge.first().place.job);
    std::reverse(known.begin(), known.end());
  }
  std::vector<std::uint64_t> jobs;
  for (; jobs.size() < most && !known.empty(); known.pop_back()) jobs.push_back(known.back());
  return jobs;
}

}  // namespace headrace::job
