// The metrics of each queue, at a cost that does not grow with the number of jobs or topics.
//
// Two gauges need a scan: the unconsumed jobs, and the oldest wait. Each call counts one small
// slice of lane sets, and the queues keep the results of the last complete scan.
#include <algorithm>
#include <utility>

#include "core/job/owner/job_owner.h"

namespace headrace::job {

// Shared by the lookups of one call. The call is answered when the last of them has ended.
struct JobOwner::Scrape {
  QueuesMeasured done;
  std::size_t open = 1;
};

void JobOwner::measure_queues(Turn& turn, QueuesMeasured done) {
  const auto scrape = std::make_shared<Scrape>(Scrape{std::move(done)});
  if (!queues_.reshaping() &&
      scrape_scan_.count_some(queues_, dispatcher_, limits::kMetricSubqueues)) {
    const auto scan = std::exchange(scrape_scan_, QueueScan(""));
    for (const auto& [name, spec] : queues().all()) {
      Queue& queue = queues_.of(spec);
      const QueueScan::Sum* counted = scan.counted(queue);
      auto sum = counted != nullptr ? *counted : QueueScan::Sum{};
      count_rerouted(queue, sum);
      queue.unconsumed = sum.figures.unconsumed;
      if (sum.first) {
        measure_oldest(turn, scrape, queue, sum.first->place.job);
      } else {
        queue.oldest_wait = {};
      }
    }
  }
  end_scrape_step(turn, *scrape);
}

void JobOwner::measure_oldest(Turn& turn, const std::shared_ptr<Scrape>& scrape, Queue& queue,
                              std::uint64_t number) {
  ++scrape->open;
  seize(turn, number, false, [this, scrape, &queue](Turn& later, const Result<JobPtr>& job) {
    // A job that has finished meanwhile no longer tells when it was due, so the gauge stays.
    if (job && !is_terminal((*job)->state)) {
      const auto active = active_.find((*job)->number);
      const WallTime ready =
          active != active_.end() ? active->second.ready : (*job)->due.value_or((*job)->added);
      queue.oldest_wait = std::max(later.wall - ready, Micros{0});
    }
    end_scrape_step(later, *scrape);
  });
}

void JobOwner::end_scrape_step(const Now& now, Scrape& scrape) {
  if (--scrape.open > 0) return;
  call::QueueMetrics metrics;
  metrics.queues.reserve(std::min(queues().all().size(), limits::kMetricQueues));
  for (const auto& [name, spec] : queues().all()) {
    if (metrics.queues.size() == limits::kMetricQueues) break;
    const Queue& queue = queues_.of(spec);
    const auto rerouted = rerouted_.find(queue.number);
    const auto queued = queue.waiting + (rerouted != rerouted_.end() ? rerouted->second.size() : 0);
    const Micros oldest = queued > 0 ? queue.oldest_wait : Micros{0};
    metrics.queues.push_back({.name = name,
                              .suspended = spec.suspended,
                              .queued = queued,
                              .delayed = queue.length() - queued,
                              .active = queue.running,
                              .unconsumed = std::min(queue.unconsumed, queue.waiting),
                              .unhandled = unhandled(now, name),
                              .oldest_micros = static_cast<std::uint64_t>(oldest.count()),
                              .totals = queue.totals});
  }
  scrape.done(std::move(metrics));
}

}  // namespace headrace::job
