#include "core/job/queues/queue_scan.h"

#include <algorithm>

#include "headrace/limits/queues.h"

namespace headrace::job {
namespace {

using TopicSums = std::map<std::string, QueueScan::Sum, std::less<>>;

void add_lane_set(QueueScan::Sum& sum, const LaneSet& lane_set, bool consumed) {
  sum.figures.queued += lane_set.waiting;
  sum.figures.active += lane_set.running;
  sum.figures.delayed += lane_set.unfinished - lane_set.running - lane_set.waiting;
  const auto& head = lane_set.heads.first();
  if (head.lane == nullptr) return;
  const auto keep_older = [&](std::optional<QueueScan::Oldest>& oldest) {
    if (!oldest || head.key < oldest->place) oldest = {head.key, head.lane->number};
  };
  keep_older(sum.first);
  if (consumed) return;
  sum.figures.unconsumed += lane_set.waiting;
  keep_older(sum.first_unconsumed);
}

QueueScan::Sum& sum_of_topic(TopicSums& sums, const std::string& topic) {
  if (const auto at = sums.find(topic); at != sums.end()) return at->second;
  return sums[sums.size() < limits::kQueueTopics ? topic : std::string(Queues::kOtherTopics)];
}

}  // namespace

bool QueueScan::count_some(const Queues& queues, const Dispatcher& dispatcher, std::size_t slice) {
  using Are = Dispatcher::Are;
  const auto& lane_sets = queues.lane_sets();
  auto at = lane_sets.lower_bound(next_.value_or(LaneSetName{}));
  for (auto left = slice; left > 0 && at != lane_sets.end(); --left, ++at) {
    const LaneSet& lane_set = at->second;
    if (lane_set.unfinished == 0) continue;
    const bool consumed =
        lane_set.waiting == 0 || dispatcher.takers(lane_set, Are::kAtLimit) >= Are::kAtLimit;
    add_lane_set(queues_[lane_set.queue->number], lane_set, consumed);
    if (lane_set.queue->spec.name == detailed_)
      add_lane_set(sum_of_topic(topics_, at->first.topic), lane_set, consumed);
  }
  if (at != lane_sets.end()) next_ = at->first;
  return at == lane_sets.end();
}

const QueueScan::Sum* QueueScan::counted(const Queue& queue) const {
  const auto at = queues_.find(queue.number);
  return at == queues_.end() ? nullptr : &at->second;
}

QueueScan::Sum QueueScan::of(const Queue& queue) const {
  const Sum* lane_sets = counted(queue);
  Sum sum = lane_sets == nullptr ? Sum{} : *lane_sets;
  // The totals are those of this moment, because a drain relies on them.
  sum.figures.queued = queue.waiting;
  sum.figures.active = queue.running;
  sum.figures.delayed = queue.length() - queue.waiting;
  sum.figures.unconsumed = std::min(sum.figures.unconsumed, queue.waiting);
  for (const auto& [topic, figures] : queue.figures) sum.figures.merge(figures);
  return sum;
}

TopicSums QueueScan::topics_of(const Queue& detailed) const {
  auto sums = topics_;
  for (const auto& [topic, figures] : detailed.figures)
    sum_of_topic(sums, topic).figures.merge(figures);
  return sums;
}

}  // namespace headrace::job
