// Changes that concern many lanes: a feed opens or closes, or the queues change their shapes.
//
// Such a change is a sweep, which brings each bundle in a range of topics up to date. A short sweep
// is done at once. A long sweep takes one slice of each turn, and the feeds or queues that depend on
// it start no job until it has ended.
#include <algorithm>
#include <utility>

#include "core/job/queues/queues.h"

namespace headrace::job {
namespace {

constexpr std::size_t kShortSweep = 32;  // bundles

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

Feed& Queues::open_feed(Queue& queue, const TopicSet& topics) {
  for (Feed* feed : by_pattern_.at(topics.patterns().front())) {
    if (feed->queue == &queue && feed->topics == topics) return *feed;
  }
  queue.feeds.insert(++last_feed_);
  Feed& feed = feeds_.emplace(last_feed_, Feed{last_feed_, &queue, topics}).first->second;
  for (const auto& pattern : topics.patterns()) by_pattern_.at(pattern).push_back(&feed);
  sweep_for(feed);
  return feed;
}

void Queues::close_feed(Feed& feed) {
  for (const auto& pattern : feed.topics.patterns()) {
    std::erase(by_pattern_.at(pattern), &feed);
    by_pattern_.prune(pattern);
  }
  feed.queue->feeds.erase(feed.number);
  feed.closed = true;
  sweep_for(feed);
}

Feed* Queues::feed(FeedNumber number) {
  const auto at = feeds_.find(number);
  return at == feeds_.end() || at->second.closed ? nullptr : &at->second;
}

void Queues::sweep_for(Feed& feed) {
  ++feed.sweeps;  // Keeps a closed feed alive until the loop has ended.
  for (const auto& pattern : feed.topics.patterns()) sweep_for(feed, pattern);
  swept(feed);
}

void Queues::sweep_for(Feed& feed, const TopicPattern& topics) {
  const std::string& pattern = topics.text();
  TopicRange range{pattern.substr(0, pattern.find_first_of("*>")),
                   topics.form() == TopicPattern::Form::kTopic};
  ++feed.sweeps;
  std::size_t seen = 0;
  for (auto at = bundles_.lower_bound({range.prefix});
       feed.queue->bundles > 0 && at != bundles_.end() && range.covers(at->first.topic); ++at) {
    if (++seen > kShortSweep) return plan_sweep(std::move(range)).feeds.push_back(feed.number);
    if (at->second.queue == feed.queue) attach_feeds(at->second);
  }
  swept(feed);
}

void Queues::swept(Feed& feed) {
  if (--feed.sweeps > 0) return;
  if (feed.closed) {
    feeds_.erase(FeedNumber{feed.number});
  } else if (feed.offered > 0) {
    grow(feed);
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
  std::vector<Bundle*> slice;
  slice.reserve(kSlice);
  std::size_t left = kSlice;
  for (; !sweeps_.empty(); sweeps_.pop_front()) {
    Sweep& sweep = sweeps_.front();
    auto at = bundles_.lower_bound(sweep.next.value_or(BundleName{sweep.range.prefix}));
    const auto in_range = [&] {
      return at != bundles_.end() && sweep.range.covers(at->first.topic);
    };
    for (slice.clear(); left > 0 && in_range(); --left, ++at) slice.push_back(&at->second);
    for (Bundle* bundle : slice) refresh(*bundle);
    if (in_range()) {
      sweep.next = at->first;
      return;
    }
    for (const auto number : sweep.feeds) swept(feeds_.at(number));
    if (sweep.reshapes && --reshapes_ == 0) reopen_all();
  }
  for (; left > 0 && !regrouping_.empty(); --left) {
    Bundle& bundle = *regrouping_.begin()->second;
    regroup(*bundle.lanes[bundle.outdated - 1]);
    set_outdated(bundle, bundle.outdated - 1);
  }
}

void Queues::settle(Lane& lane) {
  if (settled()) return;
  refresh(lane.bundle);
  if (lane.bundle.outdated > 0) regroup(lane);
}

void Queues::refresh(Bundle& bundle) {
  if (std::exchange(bundle.shapes, shapes_) != shapes_) {
    Queue& queue = of(table_->of(bundle.name->topic, bundle.name->queue));
    use(queue);
    if (bundle.layout != queue.layout) {
      if (bundle.queue != nullptr) leave_queue(bundle);
      join_queue(bundle, queue);
    }
  }
  attach_feeds(bundle);
}

void Queues::join_queue(Bundle& bundle, Queue& queue) {
  bundle.queue = &queue;
  bundle.layout = queue.layout;
  bundle.figures = nullptr;
  ++queue.bundles;
  queue.unfinished += bundle.unfinished;
  queue.waiting += bundle.waiting;
  queue.running += bundle.running;
  bundle.in_oldest = queue.spec.drop_oldest;
  if (const auto& first = bundle.heads.first(); bundle.in_oldest && first.lane != nullptr)
    queue.oldest.emplace(first.key, first.lane);
  set_outdated(bundle, bundle.lanes.size());
}

void Queues::leave_queue(Bundle& bundle) {
  Queue& queue = *bundle.queue;
  set_outdated(bundle, 0);
  --queue.bundles;
  queue.unfinished -= bundle.unfinished;
  queue.waiting -= bundle.waiting;
  queue.running -= bundle.running;
  if (bundle.in_oldest) queue.oldest.erase(bundle.heads.first().key);
}

void Queues::set_outdated(Bundle& bundle, std::size_t lanes) {
  const auto before = std::exchange(bundle.outdated, lanes);
  if (before == lanes) return;
  if (before == 0) regrouping_.emplace(bundle.serial, &bundle);
  if (lanes == 0) regrouping_.erase(bundle.serial);
  bundle.queue->outdated += lanes - before;
  if (bundle.queue->outdated == 0) reopen(*bundle.queue);
}

void Queues::attach_feeds(Bundle& bundle) {
  const std::string& topic = bundle.name->topic;
  const auto& first = bundle.ready.first();
  std::erase_if(bundle.feeds, [&](Feed* feed) {
    if (!feed->closed && feed->queue == bundle.queue) return false;
    feed->offered -= bundle.offered;
    if (first.lane != nullptr) feed->ready.erase(first.key);
    return true;
  });
  if (topic.empty() || bundle.queue->feeds.empty()) return;
  by_pattern_.walk(topic, [&](std::size_t, const std::vector<Feed*>& feeds) {
    for (Feed* feed : feeds) {
      if (feed->queue != bundle.queue || !feed->topics.matches(topic)) continue;
      if (std::ranges::find(bundle.feeds, feed) != bundle.feeds.end()) continue;
      bundle.feeds.push_back(feed);
      if (first.lane == nullptr) continue;
      feed->offered += bundle.offered;
      feed->ready.emplace(first.key, first.lane);
      grow(*feed);
    }
  });
}

}  // namespace headrace::job
