#include "core/event/event_backlog.h"

#include <utility>

#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"

namespace headrace {

EventParcel::EventParcel(const wire::EventMessage& source, PayloadCopy shared)
    : payload(std::move(shared)), event(source) {
  if (payload) event.payload = {};
  // The payload comes first, where it is aligned.
  BytesView* const parts[] = {&event.payload, &event.topic, &event.params, &event.extras};
  std::size_t size = 0;
  for (const auto* part : parts) size += part->size();
  bytes.reserve(size);
  for (const auto* part : parts) bytes.append(*part);
  std::size_t at = 0;
  for (auto* part : parts) {
    *part = BytesView(bytes).substr(at, part->size());
    at += part->size();
  }
  if (payload) event.payload = payload->bytes;
}

bool EventBacklog::holds(std::string_view topic) const {
  return std::any_of(lines_.begin(), lines_.end(), [&](const Line& line) {
    return line.front().parcel->event.topic == topic;
  });
}

void EventBacklog::push(EventWaiting event) {
  const auto topic = event.parcel->event.topic;
  const auto line = std::find_if(lines_.begin(), lines_.end(), [&](const Line& other) {
    return other.front().parcel->event.topic == topic;
  });
  (line == lines_.end() ? lines_.emplace_back() : *line).push_back(std::move(event));
}

void EventBacklog::on_sent(std::size_t bytes, bool last) {
  turn_ += bytes;
  Line& line = lines_[at_];
  if (last) line.pop_front();
  if (line.empty()) {
    lines_.erase(lines_.begin() + static_cast<std::ptrdiff_t>(at_));
  } else if (turn_ >= limits::kChunkBytes) {
    ++at_;
  } else {
    return;
  }
  turn_ = 0;
  if (at_ >= std::min(lines_.size(), limits::kPayloadsAtOnce)) at_ = 0;
}

void EventBacklog::rewind() {
  for (auto& line : lines_) line.front().sent = 0;
}

}  // namespace headrace
