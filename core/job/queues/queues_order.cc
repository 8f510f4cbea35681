// Decides which jobs may start next, by a lane's group, its rank, and the limits of its queue.
#include <algorithm>
#include <queue>

#include "core/job/queues/queues.h"

namespace headrace::job {
namespace {

constexpr Millis kRateSlack{5};  // Timers fire late, which must not lower the rate.
// A group runs one job at a time, so a short prefetch suffices.
constexpr std::size_t kGroupAhead = 64;

MonoTime paid_until(const Queue& queue, MonoTime now) {
  return std::max(queue.paid, now - queue.spec.interval - kRateSlack);
}

// Returns the lane of a lower priority whose job has waited longest, if that job has aged.
Lane* aged_lane(const ReadySet& ready_set) {
  Lane* oldest = nullptr;
  auto below = ready_set.queue->old_below;
  for (auto at = ready_set.ready.begin(); at != ready_set.ready.end();) {
    at = ready_set.ready.lower_bound({at->first.tier + 1});
    if (at == ready_set.ready.end() || at->first.place.place >= below) continue;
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

// Yields the lanes of several lane sets in the order of their keys. `firsts` has the first lane of
// each lane set, and `member` names the set in which a lane set has the others.
template <typename Key>
class LaneWalk final {
 public:
  LaneWalk(const std::map<Key, Lane*>& firsts, SortedLanes<Key> LaneSet::*member)
      : first_(firsts.begin()), end_(firsts.end()), member_(member) {}

  // Null at the end.
  const Lane* next() {
    const bool of_new_lane_set =
        first_ != end_ && (others_.empty() || first_->first < others_.begin()->first);
    if (!of_new_lane_set && others_.empty()) return nullptr;
    const auto [key, lane] = of_new_lane_set ? *first_++ : *others_.begin();
    if (!of_new_lane_set) others_.erase(others_.begin());
    if (const auto after = (lane->lane_set.*member_).after(key); after.lane != nullptr)
      others_.emplace(after.key, after.lane);
    return lane;
  }

 private:
  typename std::map<Key, Lane*>::const_iterator first_, end_;
  SortedLanes<Key> LaneSet::*member_;
  std::map<Key, Lane*> others_;  // the next lane of each lane set that has been entered
};

// Updates `index` when a lane set's first lane changes. Usually the first entry moves to the end.
template <typename Key, typename Entry>
void replace_first(std::map<Key, Lane*>& index, const Entry& before, const Entry& now) {
  if (before.lane == nullptr) {
    index.emplace_hint(index.end(), now.key, now.lane);
    return;
  }
  auto node =
      index.extract(index.begin()->second == before.lane ? index.begin() : index.find(before.key));
  if (now.lane == nullptr) return;
  node.key() = now.key;
  node.mapped() = now.lane;
  index.insert(index.end(), std::move(node));
}

void update_head(Lane& lane) {
  const Place head = lane.waiting.empty() ? Place{} : lane.waiting.front();
  if (head == lane.head) return;
  LaneSet& lane_set = lane.lane_set;
  const auto before = lane_set.heads.first();
  if (lane.head != Place{}) {
    lane_set.heads.erase(&lane);
    if (lane.in) lane.in->heads.erase(&lane);
  }
  lane.head = head;
  if (head != Place{}) {
    lane_set.heads.insert(&lane);
    if (lane.in) lane.in->heads.insert(&lane);
  }
  if (lane_set.in_oldest && lane_set.heads.first() != before)
    replace_first(lane_set.queue->oldest, before, lane_set.heads.first());
}

}  // namespace

void Queues::changed(Lane& lane) {
  update_head(lane);
  if (!lane.in) return offer(lane, lane.waiting.size());
  Group* group = lane.in;
  group->busy -= lane.busy;
  group->busy += lane.busy = lane.running + lane.holding + (lane.strict() ? lane.pausing : 0);
  if (group->paused == &lane) group->paused = nullptr;
  if (lane.pausing > 0 && lane.strict()) group->paused = &lane;
  offer_next(*group);
}

void Queues::offer_next(Group& group) {
  const auto most = std::max<std::uint64_t>(group.queue->spec.shape.per_key, 1);
  const auto taken = places_taken_in(group);
  Lane* next = taken < most ? group.heads.first().lane : nullptr;
  if (group.next != nullptr && group.next != next) offer(*group.next, 0);
  if (next != nullptr) offer(*next, std::min(most - taken, next->waiting.size()));
  group.next = next;
}

void Queues::offer(Lane& lane, std::uint64_t jobs) {
  Rank rank = jobs > 0 ? lane.rank : Rank{};
  if (jobs > 0 && lane.head != rank.place) {
    const bool in_turns = lane.queue->spec.shape.type == QueueType::kRoundRobin;
    rank = {9U - lane.priority, in_turns ? ++rounds_ : 0, lane.head};
  }
  LaneSet& lane_set = lane.lane_set;
  if (rank != lane.rank) {
    const auto before = lane_set.ready.first();
    if (lane.offered > 0) lane_set.ready.erase(&lane);
    lane.rank = rank;
    if (jobs > 0) lane_set.ready.insert(&lane);
    if (lane_set.ready.first() != before) {
      for (ReadySet* ready_set : lane_set.ready_sets)
        replace_first(ready_set->ready, before, lane_set.ready.first());
    }
  }
  lane_set.offered += jobs - lane.offered;
  for (ReadySet* ready_set : lane_set.ready_sets) {
    ready_set->offered += jobs - lane.offered;
    if (jobs > lane.offered) grow(*ready_set);
  }
  lane.offered = jobs;
}

void Queues::grow(ReadySet& ready_set) {
  if (!std::exchange(ready_set.grown, true)) grown_.push_back(ready_set.number);
}

std::vector<ReadySetNumber> Queues::take_grown() {
  for (const auto number : grown_) {
    if (ReadySet* open = ready_set(number)) open->grown = false;
  }
  return std::exchange(grown_, {});
}

bool Queues::is_stopped(const Queue& queue) const {
  return held_ || !queue.halted.empty() || queue.spec.suspended || reshaping() ||
         queue.outdated > 0;
}

std::uint64_t Queues::room(const Queue& queue) const {
  if (is_stopped(queue) || queue.places_taken() >= queue.spec.concurrency) return 0;
  return std::min(queue.spec.concurrency - queue.places_taken(), room_by_rate(queue));
}

bool Queues::may_share(const ReadySet& ready_set) const {
  const Queue& queue = *ready_set.queue;
  if (is_stopped(queue) || queue.places_taken() != queue.spec.concurrency) return false;
  if (ready_set.sweeps > 0 || ready_set.offered == 0) return false;
  return std::ranges::none_of(queue.ready_sets, [&](ReadySetNumber number) {
    const ReadySet& other = ready_sets_.at(number);
    return other.offered > 0 && other.ready.begin()->first < ready_set.ready.begin()->first;
  });
}

std::uint64_t Queues::room_by_rate(const Queue& queue) const {
  if (queue.spec.interval == Nanos{}) return kNoLimit;
  return static_cast<std::uint64_t>((now_ - paid_until(queue, now_)) / queue.spec.interval);
}

bool Queues::may_borrow(const Lane& lane, std::uint64_t job, bool in_group) const {
  const Queue& queue = *lane.queue;
  if (held_ || queue.spec.suspended || (!queue.halted.empty() && !queue.departs)) return false;
  if (reshaping() || queue.outdated > 0 || room_by_rate(queue) == 0) return false;
  if (!lane.in) return true;
  const Group& group = *lane.in;
  if (lane.strict()) return group.next == &lane && lane.head.job == job;
  return in_group || places_taken_in(group) < queue.spec.shape.per_key;
}

void Queues::pay(Queue& queue) {
  queue.paid = paid_until(queue, now_) + queue.spec.interval;
  queue.opens_at = queue.paid + queue.spec.interval;
  opens_at_ = std::min(opens_at_, queue.opens_at);
}

// Dispatches keep to the rate, but jobs may then wait for slots and reach their handlers together.
// Starts may be a sixteenth closer than dispatches, so that a delay does not last forever.
Nanos Queues::book_start(Queue& queue, MonoTime now) {
  const auto interval = queue.spec.interval;
  const auto start = std::max(queue.granted + (interval - interval / 16), now);
  const auto wait = std::max<Nanos>(start - kRateSlack - now, {});
  if (wait > kLongestStartWait) return wait;
  queue.granted = start;
  // After a late start the next dispatch waits too, or its job would only be handed back.
  if (const auto paid = start - kLongestStartWait / 2; paid > queue.paid) {
    queue.paid = paid;
    reopen(queue);
  }
  return wait;
}

void Queues::reopen(Queue& queue) {
  const auto next = queue.paid + queue.spec.interval;
  queue.opens_at = next > now_ ? next : kNever;
  opens_at_ = std::min(opens_at_, queue.opens_at);
  for (const auto number : queue.ready_sets) {
    if (ReadySet& open = ready_sets_.at(number); open.offered > 0) grow(open);
  }
}

void Queues::reopen_all() {
  for (Queue& queue : queues_) reopen(queue);
}

void Queues::hold(bool held) {
  if (std::exchange(held_, held) != held) reopen_all();
}

void Queues::halt(Queue& queue, std::string why) {
  const bool goes_on = !queue.halted.empty() && why.empty();
  queue.halted = std::move(why);
  if (goes_on) reopen(queue);
}

void Queues::set_elsewhere(Queue& queue, const PlacesElsewhere& places) {
  if (queue.elsewhere == places) return;
  auto before = std::exchange(queue.elsewhere, places);
  if (before.all_groups != places.all_groups || before.full_groups != places.full_groups) {
    for (const auto& group : queue.groups) offer_next(*group);
  }
  before.groups.insert(places.groups.begin(), places.groups.end());
  for (const auto& [name, count] : before.groups) {
    if (Group* group = queue.groups_by_name.find(name)) offer_next(*group);
  }
  reopen(queue);
}

void Queues::advance(MonoTime now, std::uint64_t next_job) {
  now_ = now;
  if (!settled()) sweep_some();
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

Lane& Queues::next(const ReadySet& ready_set) {
  Lane* aged = ready_set.starts % kOldShare == kOldShare - 1 ? aged_lane(ready_set) : nullptr;
  return aged != nullptr ? *aged : *ready_set.ready.begin()->second;
}

std::vector<std::uint64_t> Queues::upcoming(const ReadySet& ready_set, std::size_t most) const {
  if (ready_set.ready.empty()) return {};
  std::vector<std::uint64_t> jobs{next(ready_set).rank.place.job};
  const auto take = [&](const Place& place) {
    if (place.job != jobs.front()) jobs.push_back(place.job);
  };
  if (const Lane* aged = aged_lane(ready_set)) {
    for (PlaceList::Walk walk(aged->waiting);
         walk.more() && jobs.size() < std::min(most / kOldShare, kGroupAhead);)
      take(walk.next());
  }
  const auto in_group =
      std::clamp<std::size_t>(most / (ready_set.queue->grouped + 1), 1, kGroupAhead);
  Merge merge;
  auto rounds = rounds_;
  LaneWalk lanes(ready_set.ready, &LaneSet::ready);
  for (const Lane* lane = lanes.next(); jobs.size() < most;) {
    if (lane != nullptr && (merge.empty() || lane->rank < merge.first())) {
      merge.add({lane->rank, PlaceList::Walk(lane->waiting), lane->strict() ? in_group : most});
      lane = lanes.next();
    }
    if (merge.empty()) break;
    auto first = merge.take();
    take(first.rank.place);
    if (first.rank.round != 0) first.rank.round = ++rounds;
    merge.add(first);
  }
  return jobs;
}

std::vector<std::uint64_t> Queues::oldest(const Queue& queue, std::size_t most,
                                          const std::function<bool(std::uint64_t)>& spared) {
  std::vector<std::uint64_t> jobs;
  Merge merge;
  LaneWalk lanes(queue.oldest, &LaneSet::heads);
  for (const Lane* lane = lanes.next(); jobs.size() < most;) {
    if (lane != nullptr && (merge.empty() || lane->head < merge.first().place)) {
      merge.add({{}, PlaceList::Walk(lane->waiting), SIZE_MAX});
      lane = lanes.next();
    }
    if (merge.empty()) break;
    const auto first = merge.take();
    if (!spared(first.rank.place.job)) jobs.push_back(first.rank.place.job);
    merge.add(first);
  }
  return jobs;
}

}  // namespace headrace::job
