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
  const auto bytes = place.event->second->size();
  if (place.is_tombstone) {
    tombstone_bytes_ -= bytes;
    tombstones_.erase(place.event);
    return;
  }
  bytes_ -= bytes;
  topic_shares_.release(place.holder, 1);
  byte_shares_.release(place.holder, bytes);
  if (!place.holder.empty()) by_holder_.erase({place.holder, place.event->first});
  events_.erase(place.event);
}

void RetainedEvents::enforce(const Shares& shares, std::string_view newest) {
  for (auto holder = shares.in_excess(newest); !holder.empty(); holder = shares.in_excess(newest))
    erase(by_holder_.lower_bound({holder, 0})->second);
}

void RetainedEvents::put(const wire::EventMessage& event, PayloadCopy payload,
                         std::string_view holder) {
  erase(event.topic);
  if (event.params.empty() && event.payload.empty()) return put_tombstone(event);
  const auto kept = events_.emplace_hint(events_.end(), ++last_number_,
                                         std::make_shared<EventParcel>(event, std::move(payload)));
  const std::string_view topic = kept->second->event.topic;
  by_topic_.emplace(topic, Place{kept, std::string(holder)});
  bytes_ += kept->second->size();
  if (!holder.empty()) {
    by_holder_.emplace(std::pair(std::string(holder), last_number_), topic);
    topic_shares_.take(holder, 1);
    byte_shares_.take(holder, kept->second->size());
    enforce(topic_shares_, holder);
    enforce(byte_shares_, holder);
  }
  while (events_.size() > limits::kRetainedTopics || bytes_ > limits::kRetainedBytes) {
    erase(events_.begin()->second->event.topic);
  }
}

void RetainedEvents::put_tombstone(const wire::EventMessage& event) {
  const auto kept = tombstones_.emplace_hint(tombstones_.end(), ++last_number_, std::make_shared<EventParcel>(event));
  by_topic_.emplace(kept->second->event.topic, Place{kept, {}, true});
  tombstone_bytes_ += kept->second->size();
  while (tombstones_.size() > limits::kRetainedTopics || tombstone_bytes_ > limits::kTombstoneBytes)
    erase(tombstones_.begin()->second->event.topic);
}

const EventParcel* RetainedEvents::find(std::uint64_t number) const {
  for (const Events* kept : {&events_, &tombstones_}) {
    if (const auto at = kept->find(number); at != kept->end()) return at->second.get();
  }
  return nullptr;
}

bool RetainedEvents::holds(const wire::EventMessage& event) const {
  const auto at = by_topic_.find(event.topic);
  return at != by_topic_.end() && at->second.event->second->event.seq == event.seq;
}

std::vector<std::uint64_t> RetainedEvents::candidates_for(std::string_view pattern) const {
  std::vector<std::uint64_t> numbers;
  const auto wildcard = pattern.find_first_of("*>");
  std::string prefix(pattern.substr(0, wildcard));
  if (wildcard == std::string_view::npos) {
    if (const auto at = by_topic_.find(pattern); at != by_topic_.end())
      numbers.push_back(at->second.event->first);
    prefix += '.';
  }
  for (auto at = by_topic_.lower_bound(prefix); at != by_topic_.end() && at->first.starts_with(prefix); ++at)
    numbers.push_back(at->second.event->first);
  return numbers;
}

}  // namespace headrace
