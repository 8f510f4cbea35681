#include "tools/gateway/worker_streams.h"

namespace headrace::gateway {

Result<void> WorkerStreams::open(const Request& request) {
  const auto work = read_work_body(request.body);
  if (!work) return fail(work.error());
  const auto leaf = request.token->leaf();
  if (!leaf) return fail(leaf.error());
  const std::lock_guard lock(mutex_);
  if (is_draining_) return shutting_down();
  forget_closed();
  if (workers_.size() >= limits::kGatewayStreams) return too_many_streams();
  const auto worker = background_.share(std::make_unique<Worker>(request));
  auto started = worker->start(*request.exchange, **leaf, *work,
                               std::bind_front(&Deliveries::start, &deliveries_));
  if (started) workers_.push_back(worker);
  return started;
}

void WorkerStreams::tick() {
  const std::lock_guard lock(mutex_);
  for (const auto& worker : workers_) {
    if (!worker->token().may_stream()) worker->close();
    worker->stream().ping_if_idle("{\"type\":\"ping\"}\n");
  }
  forget_closed();
}

void WorkerStreams::forget_closed() {
  std::erase_if(workers_, [](const auto& worker) { return !worker->stream().is_open(); });
}

void WorkerStreams::drain() {
  const std::lock_guard lock(mutex_);
  is_draining_ = true;
  for (const auto& worker : workers_) worker->stop_taking_jobs();
}

void WorkerStreams::close() {
  const std::lock_guard lock(mutex_);
  for (const auto& worker : std::exchange(workers_, {})) worker->close();
}

std::size_t WorkerStreams::size() const {
  const std::lock_guard lock(mutex_);
  return workers_.size();
}

}  // namespace headrace::gateway
