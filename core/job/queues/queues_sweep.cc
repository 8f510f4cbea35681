// Changes that concern many lanes: a ready set opens or closes, or the queues change their shapes.
//
// Such a change is a sweep, which brings each lane set in a range of topics up to date. A short
// sweep is done at once. A long sweep takes one slice of each turn, and the ready sets or queues
// that depend on it start no job until it has ended.
#include <algorithm>
#include <utility>

#include "core/job/queues/queues.h"

namespace headrace::job {
namespace {

constexpr std::size_t kShortSweep = 32;  // lane sets

// Whether the lanes of a queue keep their groups and indexes.
bool same_layout(const QueueSpec& a, const QueueSpec& b) {
  return a.shape.type == b.shape.type && a.shape.per_key == b.shape.per_key &&
         a.drop_oldest == b.drop_oldest;
}

}  // namespace

bool Queues::follow(QueueTablePtr table) {
  const auto alike = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.shape == b.second.shape;
  };
  const bool reshaped = !table_ || !std::ranges::equal(table_->all(), table->all(), alike);
  bool outdated = reshaped;
  table_ = std::move(table);
  for (Queue& queue : queues_) queue.used &= table_->find(queue.spec.name) != nullptr;
  for (const auto& [name, spec] : table_->all()) {
    Queue*& queue = by_name_[name];
    if (queue == nullptr)
      queue = &queues_.emplace_back(Queue{static_cast<QueueNumber>(queues_.size())});
    if (queue->spec.aging != spec.aging) {
      queue->ages_at = {};
      queue->aging_below = 0;
    }
    if (queue->layout == 0 || !same_layout(queue->spec, spec)) {
      queue->layout = ++last_layout_;
      outdated = true;
    }
    queue->spec = spec;
    if (name == kDefaultQueue) use(*queue);
    reopen(*queue);
  }
  ages_at_ = {};
  if (!outdated) return false;
  ++shapes_;
  const bool was_settled = settled();
  if (!std::exchange(plan_sweep({}).reshapes, true)) ++reshapes_;
  if (was_settled) sweep_some();
  return reshaped;
}

ReadySet& Queues::open_ready_set(Queue& queue, const TopicSet& topics) {
  for (ReadySet* ready_set : by_pattern_.at(topics.patterns().front())) {
    if (ready_set->queue == &queue && ready_set->topics == topics) return *ready_set;
  }
  queue.ready_sets.insert(++last_ready_set_);
  ReadySet& ready_set =
      ready_sets_.emplace(last_ready_set_, ReadySet{last_ready_set_, &queue, topics}).first->second;
  for (const auto& pattern : topics.patterns()) by_pattern_.at(pattern).push_back(&ready_set);
  sweep_for(ready_set);
  return ready_set;
}

void Queues::close_ready_set(ReadySet& ready_set) {
  for (const auto& pattern : ready_set.topics.patterns()) {
    std::erase(by_pattern_.at(pattern), &ready_set);
    by_pattern_.prune(pattern);
  }
  ready_set.queue->ready_sets.erase(ready_set.number);
  ready_set.closed = true;
  sweep_for(ready_set);
}

ReadySet* Queues::ready_set(ReadySetNumber number) {
  const auto at = ready_sets_.find(number);
  return at == ready_sets_.end() || at->second.closed ? nullptr : &at->second;
}

void Queues::sweep_for(ReadySet& ready_set) {
  ++ready_set.sweeps;  // Keeps a closed ready set alive until the loop has ended.
  for (const auto& pattern : ready_set.topics.patterns()) sweep_for(ready_set, pattern);
  swept(ready_set);
}

void Queues::sweep_for(ReadySet& ready_set, const TopicPattern& topics) {
  const std::string& pattern = topics.text();
  TopicRange range{pattern.substr(0, pattern.find_first_of("*>")),
                   topics.form() == TopicPattern::Form::kTopic};
  ++ready_set.sweeps;
  std::size_t seen = 0;
  for (auto at = lane_sets_.lower_bound({range.prefix});
       ready_set.queue->lane_sets > 0 && at != lane_sets_.end() && range.covers(at->first.topic);
       ++at) {
    if (++seen > kShortSweep)
      return plan_sweep(std::move(range)).ready_sets.push_back(ready_set.number);
    if (at->second.queue == ready_set.queue) attach_ready_sets(at->second);
  }
  swept(ready_set);
}

void Queues::swept(ReadySet& ready_set) {
  if (--ready_set.sweeps > 0) return;
  if (ready_set.closed) {
    ready_sets_.erase(ReadySetNumber{ready_set.number});
  } else if (ready_set.offered > 0) {
    grow(ready_set);
  }
}

// A sweep that has not begun serves every change in its range.
Queues::Sweep& Queues::plan_sweep(TopicRange range) {
  for (Sweep& sweep : sweeps_) {
    if (!sweep.next && sweep.range == range) return sweep;
  }
  return sweeps_.emplace_back(Sweep{std::move(range)});
}

void Queues::sweep_some() {
  // This allocation has a second purpose. glibc merges small freed blocks only at the next large
  // allocation, and would otherwise merge the blocks of a whole sweep in one later turn.
  std::vector<LaneSet*> slice;
  slice.reserve(kSlice);
  std::size_t left = kSlice;
  for (; !sweeps_.empty(); sweeps_.pop_front()) {
    Sweep& sweep = sweeps_.front();
    auto at = lane_sets_.lower_bound(sweep.next.value_or(LaneSetName{sweep.range.prefix}));
    const auto in_range = [&] {
      return at != lane_sets_.end() && sweep.range.covers(at->first.topic);
    };
    for (slice.clear(); left > 0 && in_range(); --left, ++at) slice.push_back(&at->second);
    for (LaneSet* lane_set : slice) refresh(*lane_set);
    if (in_range()) {
      sweep.next = at->first;
      return;
    }
    for (const auto number : sweep.ready_sets) swept(ready_sets_.at(number));
    if (sweep.reshapes && --reshapes_ == 0) reopen_all();
  }
  for (; left > 0 && !regrouping_.empty(); --left) {
    LaneSet& lane_set = *regrouping_.begin()->second;
    regroup(*lane_set.lanes[lane_set.outdated - 1]);
    set_outdated(lane_set, lane_set.outdated - 1);
  }
}

void Queues::settle(Lane& lane) {
  if (settled()) return;
  refresh(lane.lane_set);
  if (lane.lane_set.outdated > 0) regroup(lane);
}

void Queues::refresh(LaneSet& lane_set) {
  if (std::exchange(lane_set.shapes, shapes_) != shapes_) {
    Queue& queue = of(table_->of(lane_set.name->topic, lane_set.name->queue));
    use(queue);
    if (lane_set.layout != queue.layout) {
      if (lane_set.queue != nullptr) leave_queue(lane_set);
      join_queue(lane_set, queue);
    }
  }
  attach_ready_sets(lane_set);
}

void Queues::join_queue(LaneSet& lane_set, Queue& queue) {
  lane_set.queue = &queue;
  lane_set.layout = queue.layout;
  lane_set.figures = nullptr;
  // Each queue counts its own successes, and another count would pass for a new success.
  if (auto& failures = lane_set.progress.failures)
    failures.edit().unsuccessful.successes = lane_set.successes();
  ++queue.lane_sets;
  queue.unfinished += lane_set.unfinished;
  queue.waiting += lane_set.waiting;
  queue.running += lane_set.running;
  queue.parents += lane_set.parents;
  lane_set.in_oldest = queue.spec.drop_oldest;
  if (const auto& first = lane_set.heads.first(); lane_set.in_oldest && first.lane != nullptr)
    queue.oldest.emplace(first.key, first.lane);
  set_outdated(lane_set, lane_set.lanes.size());
}

void Queues::leave_queue(LaneSet& lane_set) {
  Queue& queue = *lane_set.queue;
  if (lane_set.progress.failures) lane_set.progress.follow_successes(lane_set.successes());
  set_outdated(lane_set, 0);
  --queue.lane_sets;
  queue.unfinished -= lane_set.unfinished;
  queue.waiting -= lane_set.waiting;
  queue.running -= lane_set.running;
  queue.parents -= lane_set.parents;
  if (lane_set.in_oldest) queue.oldest.erase(lane_set.heads.first().key);
}

void Queues::set_outdated(LaneSet& lane_set, std::size_t lanes) {
  const auto before = std::exchange(lane_set.outdated, lanes);
  if (before == lanes) return;
  if (before == 0) regrouping_.emplace(lane_set.serial, &lane_set);
  if (lanes == 0) regrouping_.erase(lane_set.serial);
  lane_set.queue->outdated += lanes - before;
  if (lane_set.queue->outdated == 0) reopen(*lane_set.queue);
}

void Queues::attach_ready_sets(LaneSet& lane_set) {
  const std::string& topic = lane_set.name->topic;
  const auto& first = lane_set.ready.first();
  std::erase_if(lane_set.ready_sets, [&](ReadySet* ready_set) {
    if (!ready_set->closed && ready_set->queue == lane_set.queue) return false;
    ready_set->offered -= lane_set.offered;
    if (first.lane != nullptr) ready_set->ready.erase(first.key);
    return true;
  });
  if (topic.empty() || lane_set.queue->ready_sets.empty()) return;
  by_pattern_.walk(topic, [&](std::size_t, const std::vector<ReadySet*>& ready_sets) {
    for (ReadySet* ready_set : ready_sets) {
      if (ready_set->queue != lane_set.queue || !ready_set->topics.matches(topic)) continue;
      if (std::ranges::find(lane_set.ready_sets, ready_set) != lane_set.ready_sets.end()) continue;
      lane_set.ready_sets.push_back(ready_set);
      if (first.lane == nullptr) continue;
      ready_set->offered += lane_set.offered;
      ready_set->ready.emplace(first.key, first.lane);
      grow(*ready_set);
    }
  });
}

}  // namespace headrace::job
