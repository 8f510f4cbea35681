#include "tools/gateway/worker.h"

#include "core/base/timers/leases.h"
#include "core/base/utf8.h"
#include "nodes/handlers/remote_consumer.h"
#include "tools/console/access.h"

namespace headrace::gateway {

Worker::Worker(const Request& request, Node& leaf, WorkBody work, Handler handler)
    : stream_(request),
      leaf_(leaf),
      work_(std::move(work)),
      handler_(std::move(handler)),
      name_(console::random_token()) {}

Result<void> Worker::start(Exchange& exchange, std::vector<InheritedRun> inherited) {
  const std::lock_guard lock(mutex_);  // The first job waits until the first line is written.
  inherited_ = std::move(inherited);
  if (auto added = add_consumer(); !added) return added;
  exchange.begin_stream("application/x-ndjson; charset=utf-8");
  exchange.on_close([weak = weak_from_this()] {
    if (const auto worker = weak.lock()) worker->close();
  });
  Json taken_over = Json::array();
  for (const InheritedRun& run : inherited_) taken_over.push_back(run.delivery);
  constexpr std::chrono::seconds kSecond{1};
  stream_.write(daemon::line({{"type", "hello"},
                              {"report_every", timers::kHttpWorkerReportsEvery / kSecond},
                              {"stop_after", timers::kHttpWorkerStopsAfter / kSecond},
                              {"lost_after", timers::kHttpWorkerIsLostAfter / kSecond},
                              {"ping_every", kPingEvery / kSecond},
                              {"stream", name_},
                              {"taken_over", std::move(taken_over)}}) +
                '\n');
  return {};
}

Result<void> Worker::add_consumer() {
  const auto used = consumers_slots_ + inherited_.size();
  if (!takes_jobs_ || used >= work_.parallel) return {};
  const auto slots = static_cast<unsigned>(work_.parallel - used);
  auto consumer = runtime::consume_remotely(
      leaf_, work_.topics.front(),
      [weak = weak_from_this()](RunningJob& job) {
        const auto self = weak.lock();
        return self && self->takes_jobs() ? self->handler_(job, self) : JobOutcome::hand_back();
      },
      {.parallel = slots,
       .more_topics = {work_.topics.begin() + 1, work_.topics.end()},
       .one_thread = true},
      work_.label);
  if (!consumer) return fail(consumer.error());
  consumers_.push_back(std::move(*consumer));
  consumers_slots_ += slots;
  return {};
}

Result<void> Worker::fill_slots() {
  const std::lock_guard lock(mutex_);
  std::erase_if(inherited_, [](const InheritedRun& one) { return one.run.expired(); });
  return add_consumer();
}

std::string Worker::description() const {
  return (work_.label.empty() ? "a worker" : "the worker " + shown(work_.label)) + " of token " +
         shown(token().entry().name);
}

bool Worker::is_silent() const {
  return work_.sends_heartbeats &&
         runtime::mono_now() - heard_at_.load() >= timers::kHttpWorkerIsLostAfter;
}

bool Worker::takes_jobs() {
  const std::lock_guard lock(mutex_);
  return takes_jobs_;
}

void Worker::stop_taking_jobs() {
  const std::lock_guard lock(mutex_);
  takes_jobs_ = false;
  for (Consumer& consumer : consumers_) consumer.stop();
}

void Worker::ask_runs_to_stop() {
  const std::lock_guard lock(mutex_);
  takes_jobs_ = false;
  for (Consumer& consumer : consumers_) consumer.interrupt();
}

void Worker::close() {
  stop_taking_jobs();
  stream_.close();
}

}  // namespace headrace::gateway
