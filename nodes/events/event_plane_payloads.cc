// EventPlane: where a large payload is kept while its event is on the way.
#include <cstring>

#include "headrace/limits/messages.h"
#include "nodes/events/event_plane.h"
#include "nodes/shared_memory/node_pool.h"

namespace headrace::runtime {

// Called without the lock, because copying takes long. Returns null if the payload needs no copy.
EventPlane::Copy EventPlane::copy_payload(BytesView payload, bool shared, bool wanted) {
  if (payload.size() > limits::kEventPayloadBytes) return {};
  if (auto block = shared ? loan(payload.size()) : nullptr) {
    std::memcpy(const_cast<char*>(block->bytes.data()), payload.data(), payload.size());
    return block;
  }
  return wanted && payload.size() > limits::kChunkBytes ? copy_to_heap(payload) : nullptr;
}

EventPlane::Copy EventPlane::prepare_payload(std::string_view topic, BytesView payload,
                                             const EventOptions& options) {
  if (payload.size() < limits::kSharedPayloadBytes) return {};
  const Copy* const loaned = options.loan;
  if (loaned != nullptr && *loaned && pool_ && pool_->owns(**loaned)) return *loaned;
  Lock lock(mutex_);
  const bool shared = pool_ && !options.local && machine_.shares_topic(topic);
  const bool wanted =
      payload.size() > limits::kChunkBytes && (options.retain || machine_.match_count(topic) > 0);
  lock.unlock();
  return copy_payload(payload, shared, wanted);
}

EventPlane::Copy EventPlane::prepare_answer(const NodeId& asker, BytesView payload) {
  if (payload.size() < limits::kSharedPayloadBytes) return {};
  Lock lock(mutex_);
  const bool shared = machine_.shares_with(asker);
  lock.unlock();
  return copy_payload(payload, shared, true);
}

EventPlane::Copy EventPlane::loan(std::size_t size) {
  return pool_ && size >= limits::kSharedPayloadBytes ? pool_->allocate(size) : nullptr;
}

void EventPlane::end_shared_memory() {
  if (!pool_) return;
  pool_->close();
  const Lock lock(mutex_);
  machine_.use_shared_memory(nullptr);
}

void EventPlane::pool_metrics(MetricList& out) const {
  out.gauge("headrace_shared_memory_bytes", pool_ ? pool_->reserved_bytes() : 0,
            "Bytes of shared memory that this node has reserved for its events.");
  out.counter("headrace_shared_memory_full_total", pool_ ? pool_->refusals() : 0,
              "Payloads and loans that found no room in this node's shared memory.");
}

}  // namespace headrace::runtime
