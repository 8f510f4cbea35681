#include "core/job/queues/queue_census.h"

#include <algorithm>

#include "headrace/limits/queues.h"

namespace headrace::job {
namespace {

using TopicSums = std::map<std::string, QueueCensus::Sum, std::less<>>;

void add_bundle(QueueCensus::Sum& sum, const Bundle& bundle, bool consumed) {
  sum.figures.queued += bundle.waiting;
  sum.figures.active += bundle.running;
  sum.figures.delayed += bundle.unfinished - bundle.running - bundle.waiting;
  const auto& head = bundle.heads.first();
  if (head.lane == nullptr) return;
  const auto keep_older = [&](std::optional<QueueCensus::Oldest>& oldest) {
    if (!oldest || head.key < oldest->place) oldest = {head.key, head.lane->number};
  };
  keep_older(sum.first);
  if (consumed) return;
  sum.figures.unconsumed += bundle.waiting;
  keep_older(sum.first_unconsumed);
}

QueueCensus::Sum& sum_of_topic(TopicSums& sums, const std::string& topic) {
  if (const auto at = sums.find(topic); at != sums.end()) return at->second;
  return sums[sums.size() < limits::kQueueTopics ? topic : std::string(Queues::kOtherTopics)];
}

}  // namespace

bool QueueCensus::count_some(const Queues& queues, const Dispatcher& dispatcher,
                             std::size_t slice) {
  using Are = Dispatcher::Are;
  const auto& bundles = queues.bundles();
  auto at = bundles.lower_bound(next_.value_or(BundleName{}));
  for (auto left = slice; left > 0 && at != bundles.end(); --left, ++at) {
    const Bundle& bundle = at->second;
    if (bundle.unfinished == 0) continue;
    const bool consumed =
        bundle.waiting == 0 || dispatcher.takers(bundle, Are::kAtLimit) >= Are::kAtLimit;
    add_bundle(queues_[bundle.queue->number], bundle, consumed);
    if (bundle.queue->spec.name == detailed_)
      add_bundle(sum_of_topic(topics_, at->first.topic), bundle, consumed);
  }
  if (at != bundles.end()) next_ = at->first;
  return at == bundles.end();
}

const QueueCensus::Sum* QueueCensus::counted(const Queue& queue) const {
  const auto at = queues_.find(queue.number);
  return at == queues_.end() ? nullptr : &at->second;
}

QueueCensus::Sum QueueCensus::of(const Queue& queue) const {
  const Sum* bundles = counted(queue);
  Sum sum = bundles == nullptr ? Sum{} : *bundles;
  // The totals are those of this moment, because a drain relies on them.
  sum.figures.queued = queue.waiting;
  sum.figures.active = queue.running;
  sum.figures.delayed = queue.length() - queue.waiting;
  sum.figures.unconsumed = std::min(sum.figures.unconsumed, queue.waiting);
  for (const auto& [topic, figures] : queue.figures) sum.figures.merge(figures);
  return sum;
}

TopicSums QueueCensus::topics_of(const Queue& detailed) const {
  auto sums = topics_;
  for (const auto& [topic, figures] : detailed.figures)
    sum_of_topic(sums, topic).figures.merge(figures);
  return sums;
}

}  // namespace headrace::job
