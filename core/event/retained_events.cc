#include "core/event/retained_events.h"

#include <utility>

#include "headrace/limits/events.h"
#include "headrace/limits/shares.h"

namespace headrace {

RetainedEvents::RetainedEvents()
    : topic_shares_(limits::kRetainedTopics, limits::kCredentialRetainedTopics, "topics"),
      byte_shares_(limits::kRetainedBytes, limits::kCredentialRetainedBytes, "bytes") {}

void RetainedEvents::erase(std::string_view topic) {
  const auto at = by_topic_.find(topic);
  if (at == by_topic_.end()) return;
  const Place place = std::move(at->second);
  by_topic_.erase(at);
  const auto bytes = (*place.event)->size();
  bytes_ -= bytes;
  topic_shares_.release(place.holder, 1);
  byte_shares_.release(place.holder, bytes);
  if (!place.holder.empty()) by_holder_.erase({place.holder, place.number});
  events_.erase(place.event);
}

void RetainedEvents::enforce(const Shares& shares, std::string_view newest) {
  for (auto holder = shares.in_excess(newest); !holder.empty(); holder = shares.in_excess(newest))
    erase(by_holder_.lower_bound({holder, 0})->second);
}

void RetainedEvents::put(const wire::EventMessage& event, PayloadCopy payload,
                         std::string_view holder) {
  erase(event.topic);
  if (event.params.empty() && event.payload.empty()) return;
  const auto kept =
      events_.insert(events_.end(), std::make_shared<EventParcel>(event, std::move(payload)));
  const std::string_view topic = (*kept)->event.topic;
  by_topic_.emplace(topic, Place{kept, std::string(holder), ++last_number_});
  bytes_ += (*kept)->size();
  if (!holder.empty()) {
    by_holder_.emplace(std::pair(std::string(holder), last_number_), topic);
    topic_shares_.take(holder, 1);
    byte_shares_.take(holder, (*kept)->size());
    enforce(topic_shares_, holder);
    enforce(byte_shares_, holder);
  }
  while (events_.size() > limits::kRetainedTopics || bytes_ > limits::kRetainedBytes) {
    erase(events_.front()->event.topic);
  }
}

}  // namespace headrace
