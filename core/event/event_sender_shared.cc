// EventSender: which nodes get large payloads through shared memory.
#include <algorithm>

#include "core/event/event_sender.h"

namespace headrace {

void EventSender::use_shared_memory(SharedMemory* memory) {
  shared_memory_ = memory;
  pool_offer_.reset();
  for (const auto& [node, lane] : lanes_) lane->stop_sharing();
}

bool EventSender::shares_topic(std::string_view topic) {
  last_aim_ = nullptr;
  const Aim* aim = known_aim(topic);
  if (aim == nullptr) aim = new_aim(topic, {}).value_or(nullptr);
  if (aim == nullptr) return false;
  if (!aim->selective) return std::ranges::any_of(aim->lanes, &EventLane::shares);
  // The destinations depend on the event.
  return std::ranges::any_of(lanes_, [](const auto& lane) { return lane.second->shares; });
}

bool EventSender::shares_with(const NodeId& node) {
  const EventLane* lane = find(node);
  return lane != nullptr && lane->shares;
}

// The first large payload for a node makes the offer, so other nodes never map the pool.
[[gnu::noinline]] bool EventSender::sends_reference(EventLane& lane) {
  if (shared_memory_ != nullptr && !pool_offer_) pool_offer_ = shared_memory_->offer();
  if (pool_offer_ && !lane.offers_pool) {
    lane.offers_pool = true;
    lane.tell = true;
    set_due(lane);
  }
  return payload_ != nullptr && lane.sends_reference(*payload_);
}

void EventSender::on_pool_answer(EventLane& lane, bool mapped) {
  if (lane.shares && !mapped) lane.offers_pool = false;  // The next large payload offers it again.
  lane.shares = mapped && pool_offer_.has_value();
}

}  // namespace headrace
