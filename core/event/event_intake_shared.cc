// EventIntake: payloads that arrive through shared memory.
#include "core/event/event_intake.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"

namespace headrace {

void EventIntake::use_shared_memory(SharedMemory* memory) {
  shared_memory_ = memory;
  for (const auto& [node, source] : sources_) source->pool.reset();
}

// Each query repeats the offer, but only retry_pool() tries a failed offer again.
void EventIntake::open_pool(Source& source) {
  if (source.pool || !source.offer || source.offer_failed || shared_memory_ == nullptr) return;
  source.pool = shared_memory_->open(source.node, *source.offer);
  source.offer_failed = !source.pool;
}

// The cause of a failure may pass, such as a lack of descriptors.
void EventIntake::retry_pool(Source& source, MonoTime now) {
  if (now < source.offer_again_at) return;
  source.offer_again_at = now + kPoolAgainAfter;
  source.offer_failed = false;
  open_pool(source);
  if (source.pool) source.window.report();
}

// The payloads are held from their arrival, however long the frame then waits for room in a queue.
void EventIntake::hold_shared(Source& source, Pending& pending,
                              const std::vector<wire::PoolReference>& references) {
  open_pool(source);  // This node may have taken the publisher for dead.
  if (!source.pool) source.window.report();
  for (auto at = references.rbegin(); at != references.rend(); ++at) {
    const auto size = std::min<std::uint64_t>(at->block.size, limits::kSharedWindowBytes);
    pending.shared.push_back(
        {at->blob, size, source.pool ? source.pool->hold(at->block) : nullptr});
    pending.shared_bytes += size;
  }
}

// Returns false if there is no room for the event.
bool EventIntake::take_shared(Source& source, Pending& pending, wire::EventMessage event,
                              MonoTime now) {
  const SharedPayload& next = pending.shared.back();
  if (next.payload) {
    const EventOrigin& frame = pending.origin;
    event.payload = next.payload->bytes;
    const EventOrigin origin{frame.node, frame.life,
                             std::make_shared<std::pair<std::shared_ptr<const void>, PayloadCopy>>(
                                 frame.hold, next.payload),
                             frame.bytes + event.payload.size()};
    if (!take_event(source, origin, event, 0, now)) return false;
    ++counts_.shared;
  } else {
    lose_payloads(source, 1);
  }
  if (next.size > limits::kChunkBytes) source.window.report();  // Few of these are in flight.
  pending.shared_bytes -= next.size;
  pending.shared.pop_back();
  return true;
}

}  // namespace headrace
