#include "core/event/registration/registration_queue.h"

#include <algorithm>
#include <limits>

#include "core/event/event_lane.h"
#include "headrace/limits/events.h"

namespace headrace {
namespace {

std::size_t own_bytes(const wire::EventMessage& event) {
  return sizeof(EventParcel) + event.topic.size() + event.params.size() + event.payload.size() +
         event.extras.size();
}

// An event that is but a little of what its origin keeps.
bool needs_copy(const EventOrigin& origin, const wire::EventMessage& event) {
  return 2 * own_bytes(event) < origin.bytes;
}

}  // namespace

RegistrationQueue::RegistrationQueue(const LocalRegistration& registration)
    : id_(registration.id),
      overflow_(registration.overflow),
      apart_(registration.queue || registration.overflow != Overflow::kDropNewest),
      grouped_(!registration.group.empty()),
      most_(registration.queue.value_or(std::numeric_limits<std::size_t>::max())),
      waiting_(registration.overflow) {}

// What the event adds to the charge.
std::size_t RegistrationQueue::cost(const EventOrigin& origin,
                                    const wire::EventMessage& event) const {
  if (joins(origin)) return kJoinedBytes;
  const bool is_alone = apart_ || origin.catches_up;
  const auto kept = is_alone && needs_copy(origin, event) ? own_bytes(event) : origin.bytes;
  return sizeof(wire::EventMessage) + sizeof(EventBatch) + kept;
}

bool RegistrationQueue::fits(const EventOrigin& origin, const wire::EventMessage& event) const {
  if (origin.catches_up) return catch_up_bytes_ < limits::kRetainedBytes;
  if (limited_size() == 0) return true;
  const bool place = !apart_ || limited_size() < most_;
  return place && limited_bytes() + cost(origin, event) <= limits::kRegistrationQueueBytes;
}

std::uint64_t RegistrationQueue::push(const EventOrigin& origin, const wire::EventMessage& event,
                                      std::size_t expect,
                                      std::vector<std::vector<wire::EventMessage>>& spare,
                                      const std::function<void(const EventBatch&)>& evicted) {
  if (join(origin, event)) return 0;
  const auto more = cost(origin, event);
  EventBatch batch;
  batch.origin = origin;
  batch.charge = more;
  if (!apart_ && !origin.catches_up) {
    if (!spare.empty()) {
      batch.events = std::move(spare.back());
      spare.pop_back();
    }
    // Where many registrations share the events of a frame, each has few of them.
    batch.events.reserve(std::min(expect, 2 * last_size_ + 1));
    batch.events.push_back(event);
  } else if (needs_copy(origin, event)) {
    const auto parcel = std::make_shared<const EventParcel>(event);
    batch.origin.hold = parcel;
    batch.events = {parcel->event};
  } else {
    batch.events = {event};
  }
  std::uint64_t dropped = 0;
  const auto fits = [&] {
    return origin.catches_up || limited_size() == 0 ||
           (limited_size() < most_ && limited_bytes() + more <= limits::kRegistrationQueueBytes);
  };
  const auto drop = [&](const EventBatch& old) {
    charge_ -= old.charge;
    on_left(old);
    ++dropped;
    if (evicted) evicted(old);
  };
  on_entered(batch);
  waiting_.push(std::move(batch), fits, drop,
                [](const EventBatch& one) { return one.origin.catches_up; });
  charge_ += more;
  return dropped;
}

Nanos RegistrationQueue::time_left(std::uint64_t ended, MonoTime now) {
  constexpr Nanos kLong = std::chrono::hours(1);  // so that the product is a time
  constexpr std::size_t kLeast = 100;
  const auto all = most_ < std::numeric_limits<std::size_t>::max() ? std::max(events_, kLeast) : events_;
  const auto events = grouped_ ? 1 : all;
  return std::min(pace_.look(ended, now), kLong) * static_cast<Nanos::rep>(events);
}

}  // namespace headrace
