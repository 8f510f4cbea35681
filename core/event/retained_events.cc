#include "core/event/retained_events.h"

#include <utility>

#include "headrace/limits/events.h"

namespace headrace {

void RetainedEvents::erase(Events::iterator at) {
  bytes_ -= (*at)->size();
  by_topic_.erase((*at)->event.topic);
  events_.erase(at);
}

void RetainedEvents::put(const wire::EventMessage& event, PayloadCopy payload) {
  if (const auto old = by_topic_.find(event.topic); old != by_topic_.end()) erase(old->second);
  if (event.params.empty() && event.payload.empty()) return;
  const auto kept =
      events_.insert(events_.end(), std::make_shared<EventParcel>(event, std::move(payload)));
  by_topic_.emplace((*kept)->event.topic, kept);
  bytes_ += (*kept)->size();
  while (events_.size() > limits::kRetainedTopics || bytes_ > limits::kRetainedBytes) {
    erase(events_.begin());
  }
}

}  // namespace headrace
