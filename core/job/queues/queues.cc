#include "core/job/queues/queues.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "core/base/check.h"
#include "headrace/limits/queues.h"

namespace headrace::job {
namespace {

std::optional<std::string_view> group_of(const Lane& lane) {
  if (lane.topic.empty()) return {};
  return group_name(lane.queue->spec.shape.type, lane.topic, lane.key());
}

Group& find_or_add_group(Queue& queue, std::string_view name) {
  if (Group* found = queue.groups_by_name.find(name)) return *found;
  Group& group = *queue.groups.emplace_back(Group::make(name));
  group.index = static_cast<std::uint32_t>(queue.groups.size() - 1);
  group.queue = &queue;
  queue.groups_by_name.insert(group);
  return group;
}

// Each element of `list` knows its index. The last element fills the gap.
void erase_at(auto& list, std::uint32_t index) {
  list.back()->index = index;
  std::swap(list[index], list.back());
  list.pop_back();
}

}  // namespace

std::optional<std::string_view> group_name(QueueType type, std::string_view topic,
                                           std::string_view key) {
  if (type == QueueType::kOrdered) return "";
  if (!key.empty()) return key;
  if (type == QueueType::kKeyed) return topic;
  return {};
}

std::size_t Queues::LaneHash::operator()(const LaneName& name) const {
  const NameHash hash;
  return hash(name.topic) + (name.queue.empty() ? 0 : 31 * hash(name.queue)) +
         (name.key.empty() ? 0 : 961 * hash(name.key));
}

Queues::Queues(QueueTablePtr table) { follow(std::move(table)); }

// Puts the lane into the group that its queue gives it now, and ranks it again.
void Queues::regroup(Lane& lane) {
  const auto name = group_of(lane);
  offer(lane, 0);
  if (lane.in && (lane.in->queue != lane.queue || name != lane.in->name())) leave_group(lane);
  if (name && !lane.in) {
    lane.in = &find_or_add_group(*lane.queue, *name);
    ++lane.in->lanes;
    ++lane.queue->grouped;
    if (lane.head != Place{}) lane.in->heads.insert(&lane);
  }
  changed(lane);
}

void Queues::leave_group(Lane& lane) {
  Group& group = *std::exchange(lane.in, nullptr);
  group.busy -= std::exchange(lane.busy, 0);
  Queue& queue = *group.queue;
  --queue.grouped;
  if (--group.lanes == 0) {
    queue.groups_by_name.erase(group);
    return erase_at(queue.groups, group.index);
  }
  if (group.paused == &lane) group.paused = nullptr;
  if (lane.head != Place{}) group.heads.erase(&lane);
  offer_next(group);
}

Lane& Queues::make_lane(LaneNumber number, const LaneName& name) {
  const auto [at, is_new] =
      lane_sets_.try_emplace({std::string(name.topic), std::string(name.queue), name.priority});
  LaneSet& lane_set = at->second;
  if (is_new) {
    lane_set.name = &at->first;
    lane_set.serial = ++last_lane_set_;
  }
  if (lane_set.shapes != shapes_) refresh(lane_set);
  if (number >= lanes_.size()) lanes_.resize(std::size_t{number} + 1);
  Lane& lane = *(lanes_[number] = Lane::make(name.key, lane_set));
  lane.number = number;
  lane.priority = name.priority;
  lane.index = static_cast<std::uint32_t>(lane_set.lanes.size());
  lane_set.lanes.push_back(&lane);
  lanes_by_name_.insert(lane);
  regroup(lane);
  return lane;
}

// The lane has no unfinished job.
void Queues::erase_lane(Lane& lane) {
  if (lane.in) leave_group(lane);
  lanes_by_name_.erase(lane);
  LaneSet& lane_set = lane.lane_set;
  erase_at(lane_set.lanes, lane.index);
  set_outdated(lane_set, std::min(lane_set.outdated, lane_set.lanes.size()));
  free_.push_back(lane.number);
  lanes_[lane.number].reset();
  if (!lane_set.lanes.empty()) return;
  leave_queue(lane_set);
  lane_sets_.erase(lane_sets_.find(*lane_set.name));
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

// Many jobs are sorted by lane first, since visiting one of 100,000 lanes costs over 20 pushes.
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
      lane->lane_set.unfinished += lane->unfinished;
      lane->lane_set.waiting += lane->waiting.size();
      lane->lane_set.running += lane->running;
      lane->queue->unfinished += lane->unfinished;
      lane->queue->waiting += lane->waiting.size();
      lane->queue->running += lane->running;
      changed(*lane);
    } else {
      free_.push_back(number);
    }
  }
}

Lane* Queues::find(const LaneName& name) { return lanes_by_name_.find(name); }

Lane& Queues::admit(const LaneName& name) {
  Lane* lane = find(name);
  if (lane == nullptr) {
    if (free_.empty()) free_.push_back(static_cast<LaneNumber>(lanes_.size()));
    lane = &make_lane(free_.back(), name);
    free_.pop_back();
  } else if (!settled()) {
    settle(*lane);
  }
  if (lane->unfinished++ == 0) idle_.erase(lane->number);
  ++lane->lane_set.unfinished;
  ++lane->queue->unfinished;
  return *lane;
}

void Queues::came(Lane& lane, std::uint64_t jobs) {
  waiting_ += jobs;
  lane.lane_set.waiting += jobs;
  lane.queue->waiting += jobs;
  changed(lane);
}

void Queues::went(Lane& lane, std::uint64_t jobs) {
  waiting_ -= jobs;
  lane.lane_set.waiting -= jobs;
  lane.queue->waiting -= jobs;
  changed(lane);
}

void Queues::push(Lane& lane, const Place& place) {
  lane.waiting.push(place);
  came(lane);
}

void Queues::admit_waiting(Lane& lane, std::uint64_t first, std::size_t count) {
  lane.unfinished += count;
  lane.lane_set.unfinished += count;
  lane.queue->unfinished += count;
  lane.waiting.push_new(first, count);
  came(lane, count);
}

void Queues::push_ahead(Lane& lane, const Place& place) {
  lane.waiting.put_back(place);
  came(lane);
}

void Queues::remove(Lane& lane, std::uint64_t job) {
  lane.waiting.remove(job);
  went(lane);
}

void Queues::move_waiting(Lane& from, Lane& to, std::set<std::uint64_t> jobs) {
  const auto count = jobs.size();
  auto places = from.waiting.extract(std::move(jobs));
  went(from, count);
  to.waiting.merge(std::move(places));
  came(to, count);
  ++to.queue->lane_moves;
}

Place Queues::start(Lane& lane) {
  HEADRACE_CHECK(lane.offered > 0 && (!lane.strict() || lane.in->busy == 0));
  const Place first = lane.waiting.pop();
  if (lane.in) lane.in->last_started = first.job;
  ++lane.running;
  ++lane.lane_set.running;
  ++lane.queue->running;
  HEADRACE_CHECK(lane.queue->places_taken() <= lane.queue->spec.concurrency);
  if (lane.queue->spec.interval != Nanos{}) pay(*lane.queue);
  went(lane);
  return first;
}

void Queues::start_out_of_turn(Lane& lane) {
  ++lane.running;
  ++lane.lane_set.running;
  ++lane.queue->running;
  changed(lane);
}

void Queues::borrow(Lane& lane) {
  ++lane.queue->borrowers;
  if (lane.queue->spec.interval != Nanos{}) pay(*lane.queue);
  start_out_of_turn(lane);
}

void Queues::stop(Lane& lane, std::optional<Place> back) {
  HEADRACE_CHECK(lane.running-- > 0);
  --lane.lane_set.running;
  --lane.queue->running;
  if (lane.queue->places_taken() + 1 == lane.queue->spec.concurrency) reopen(*lane.queue);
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
  if (lane.pausing == 0) lane.failed_job = 0;
  if (!last) return changed(lane);
  lane.strict() ? lane.waiting.put_back(ahead_of_all(last->job)) : lane.waiting.push(*last);
  came(lane);
}

void Queues::finish(Lane& lane) {
  ++lane.queue->departed;
  leave(lane);
}

void Queues::leave(Lane& lane) {
  HEADRACE_CHECK(lane.unfinished > lane.running + lane.pausing + lane.waiting.size());
  --lane.lane_set.unfinished;
  --lane.queue->unfinished;
  if (--lane.unfinished == 0) idle_.insert(lane.number);
}

void Queues::forget_idle(const std::function<void(const Lane&)>& forgotten) {
  if (idle_.size() <= kIdleLanes) return;
  for (const auto number : std::exchange(idle_, {})) {
    forgotten(lane(number));
    erase_lane(lane(number));
  }
}

JobFigures& Queues::figures_of(Lane& lane) {
  JobFigures*& figures = lane.lane_set.figures;
  if (figures != nullptr) return *figures;
  auto& all = lane.queue->figures;
  const bool own = all.size() < limits::kQueueTopics || all.contains(lane.topic);
  return *(figures = &all[own ? lane.topic : std::string(kOtherTopics)]);
}

}  // namespace headrace::job
