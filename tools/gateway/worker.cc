#include "tools/gateway/worker.h"

#include "core/base/timers/leases.h"

namespace headrace::gateway {

Result<void> Worker::start(Exchange& exchange, Node& leaf, const WorkBody& work, Handler handler) {
  const std::lock_guard lock(mutex_);  // The first job waits until the first line is written.
  auto consumer = leaf.consume(
      work.topics.front(),
      [weak = weak_from_this(), handler = std::move(handler)](RunningJob& job) {
        const auto worker = weak.lock();
        return worker && worker->takes_jobs() ? handler(job, worker) : JobOutcome::hand_back();
      },
      {.parallel = work.parallel,
       .more_topics = {work.topics.begin() + 1, work.topics.end()},
       .one_thread = true});
  if (!consumer) return fail(consumer.error());
  consumer_ = std::move(*consumer);
  exchange.begin_stream("application/x-ndjson");
  exchange.on_close([weak = weak_from_this()] {
    if (const auto worker = weak.lock()) worker->close();
  });
  constexpr std::chrono::seconds kSecond{1};
  stream_.write(daemon::line({{"type", "hello"},
                              {"report_every", timers::kHttpWorkerReportsEvery / kSecond},
                              {"stop_after", timers::kHttpWorkerStopsAfter / kSecond},
                              {"lost_after", timers::kHttpWorkerIsLostAfter / kSecond},
                              {"ping_every", kPingEvery / kSecond}}) +
                '\n');
  return {};
}

bool Worker::takes_jobs() {
  const std::lock_guard lock(mutex_);
  return takes_jobs_;
}

void Worker::stop_taking_jobs() {
  const std::lock_guard lock(mutex_);
  takes_jobs_ = false;
  consumer_->stop();
}

void Worker::ask_runs_to_stop() {
  const std::lock_guard lock(mutex_);
  takes_jobs_ = false;
  consumer_->interrupt();
}

void Worker::close() {
  stop_taking_jobs();
  stream_.close();
}

}  // namespace headrace::gateway
