#include "tools/gateway/worker_streams.h"

#include <set>

#include "core/base/timers/leases.h"
#include "core/base/words.h"

namespace headrace::gateway {

Result<void> WorkerStreams::open(const Request& request) {
  auto work = read_work_body(request.body);
  if (!work) return fail(work.error());
  const auto leaf = request.token->leaf();
  if (!leaf) return fail(leaf.error());
  std::vector<Deliveries::DeliveryPtr> taken;
  std::vector<Worker::InheritedRun> inherited;
  for (const auto& name : std::set(work->take_over.begin(), work->take_over.end())) {
    auto delivery = deliveries_.find(*request.token, name);
    if (!delivery) continue;
    inherited.push_back({name, delivery});
    taken.push_back(std::move(delivery));
  }
  const std::lock_guard lock(mutex_);
  if (is_draining_) return shutting_down();
  forget_closed();
  if (workers_.size() >= limits::kGatewayStreams) return too_many_streams();
  const auto worker = background_.share(std::make_unique<Worker>(
      request, **leaf, std::move(*work), std::bind_front(&Deliveries::start, &deliveries_)));
  if (auto started = worker->start(*request.exchange, std::move(inherited)); !started)
    return started;
  workers_[worker->name()] = worker;
  for (const auto& delivery : taken) delivery->move_to(worker);
  return {};
}

Result<void> WorkerStreams::post_reports(const Request& request) {
  auto body = read_reports_body(request.body);
  if (!body) return fail(body.error());
  const auto may_wait = deliveries_.check(*request.token, body->reports);
  if (!may_wait) return fail(may_wait.error());
  // This comes before the outcomes, so that their slots get no further jobs.
  const bool is_closed = !body->stream.empty() && !renew_stream(*request.token, *body);
  auto task = [this, is_closed, exchange = request.exchange, token = request.token,
               all = std::make_shared<std::vector<Report>>(std::move(body->reports))] {
    Json json = deliveries_.apply(*token, *all);
    if (is_closed) json["stream_closed"] = true;
    answer(*exchange, json);
    return Result<void>{};
  };
  if (!*may_wait) return task();
  tasks_.start(request.exchange, request.body.size(), std::move(task));
  return {};
}

// Returns false unless the token has such an open stream.
bool WorkerStreams::renew_stream(const Token& token, const ReportsBody& body) {
  const std::lock_guard lock(mutex_);
  const auto found = workers_.find(body.stream);
  if (found == workers_.end()) return false;
  Worker& worker = *found->second;
  if (worker.token().entry().name != token.entry().name) return false;
  worker.renew();
  if (!body.takes_jobs) worker.stop_taking_jobs();
  return worker.stream().is_open();
}

void WorkerStreams::tick() {
  std::vector<std::shared_ptr<Worker>> open;
  {
    const std::lock_guard lock(mutex_);
    forget_closed();
    for (const auto& [name, worker] : workers_) open.push_back(worker);
  }
  for (const auto& worker : open) review(*worker);  // The log may block, so no lock is held.
}

void WorkerStreams::review(Worker& worker) const {
  if (!worker.token().may_stream()) return worker.close();
  if (worker.is_silent()) {
    worker.close();
    return log_(LogCode::warning("gateway.worker_silent"),
                worker.description() + " has sent no heartbeat for " +
                    format_duration(timers::kHttpWorkerIsLostAfter) + ", so its stream is closed");
  }
  // The worker's next stream starts with one consumer again.
  if (!worker.fill_slots()) return worker.close();
  worker.stream().ping_if_idle("{\"type\":\"ping\"}\n");
}

void WorkerStreams::forget_closed() {
  std::erase_if(workers_, [](const auto& entry) { return !entry.second->stream().is_open(); });
}

void WorkerStreams::drain() {
  const std::lock_guard lock(mutex_);
  is_draining_ = true;
  for (const auto& [name, worker] : workers_) worker->stop_taking_jobs();
}

void WorkerStreams::close() {
  const std::lock_guard lock(mutex_);
  for (const auto& [name, worker] : std::exchange(workers_, {})) worker->close();
}

std::size_t WorkerStreams::size() const {
  const std::lock_guard lock(mutex_);
  return workers_.size();
}

}  // namespace headrace::gateway
