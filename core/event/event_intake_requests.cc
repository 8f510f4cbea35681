// EventIntake: events that are more than that: requests, which somebody waits for, and the answers to
// this node's own.
#include <algorithm>

#include "core/event/event_intake.h"
#include "core/event/event_lane.h"
#include "headrace/limits/messages.h"

namespace headrace {

// Nanoseconds can't say as much.
Nanos EventIntake::to_patience(std::uint64_t millis) {
  constexpr Millis kLongest = std::chrono::hours(24 * 365);
  return millis < static_cast<std::uint64_t>(kLongest.count()) ? Nanos(Millis(millis))
                                                               : Nanos::max();
}

// One with extras.
EventIntake::Placed EventIntake::place_special(const EventOrigin& origin,
                                               const wire::EventMessage& event, std::size_t left,
                                               MonoTime now) {
  wire::EventExtras extras;
  decode_extras(event.extras, extras);
  if (extras.latest != 0) return place_latest(origin, event, extras, now);
  if (extras.request == 0) {
    return place(audience(event.topic, event.depth), origin, event, left, now);
  }
  const auto usual = patience_;
  if (extras.patience != 0) patience_ = to_patience(extras.patience);
  const auto placed = place_request(origin, event, extras, now);
  patience_ = usual;
  return placed;
}

// How long a request has at least been on its way, for example behind a pulled cable. Until a ping
// has measured the sender's clock, the quickest of its requests counts as having taken no time.
Nanos EventIntake::age(const EventOrigin& origin, const wire::EventMessage& event, MonoTime now) {
  constexpr WallTime kLatestSent{std::chrono::sys_days{std::chrono::year{2100} / 1 / 1}};
  if (origin.published_at != kNever) return now - origin.published_at;
  const auto at = sources_.find(origin.node);
  if (at == sources_.end() || event.time < WallTime{} || event.time > kLatestSent) return Nanos{0};
  Source& source = *at->second;
  const Nanos ahead = event.time.time_since_epoch() - now.time_since_epoch();
  source.clock_by_requests = std::max(ahead, source.clock_by_requests.value_or(ahead));
  return std::max(source.clock.value_or(*source.clock_by_requests) - ahead, Nanos{0});
}

// The queues that take a request share an Asked, which tells when none of them has it any more.
EventIntake::Placed EventIntake::place_request(const EventOrigin& origin,
                                               const wire::EventMessage& event,
                                               const wire::EventExtras& extras, MonoTime now) {
  const Asker asker{origin.node, origin.life, extras.request};
  const auto asked = std::make_shared<Asked>(asker, unanswered_);
  if (const auto patience = to_patience(extras.patience);
      extras.patience != 0 && patience != Nanos::max()) {
    asked->patience = patience;
    asked->until = now + patience - age(origin, event, now);
  }
  EventOrigin own = origin;
  own.asked = asked;
  wire::EventMessage copy = event;
  if (event.payload.size() <= limits::kChunkBytes) {
    // In memory of its own, so that a queue is not charged for the whole frame. Larger ones have it.
    const auto parcel = std::make_shared<const EventParcel>(event);
    copy = parcel->event;
    own.bytes = parcel->size();
    own.hold = parcel;
  }
  const auto placed = place(audience(copy.topic, copy.depth), own, copy, 0, now);
  own.asked.reset();
  const bool remote = sources_.contains(origin.node);
  const auto takers = static_cast<std::size_t>(asked.use_count() - 1);
  // What this node itself could not place is counted where it was published.
  const bool refused = placed != Placed::kTaken && takers == 0;
  if (placed == Placed::kNoRoom || (refused && !remote)) return placed;
  asked->open = std::max<std::size_t>(takers, 1);
  if (remote) askers_.push_back(asker);
  return takers > 0 ? Placed::kTaken : placed;
}

bool EventIntake::is_late(RegistrationId id, const EventBatch& batch, MonoTime now) const {
  const auto& asked = batch.origin.asked;
  return asked && asked->is_late(now, progress_(id).request);
}

void EventIntake::pass_over(RegistrationId id, const EventBatch& batch) {
  if (const auto at = takers_.find(id); at != takers_.end()) count_dropped(at->second, 1);
  ++topics_.of(batch.topic()).dropped;
  --batch.origin.asked->open;  // it needs no answer
}

// False if it is none.
bool EventIntake::take_answer(const EventOrigin& origin, const wire::EventMessage& event) {
  wire::EventExtras extras;
  if (!decode_extras(event.extras, extras) || extras.answer.request == 0) return false;
  answers_.push_back({origin, event, extras.answer});
  return true;
}

bool EventIntake::hears(const NodeId& node, Incarnation life) const {
  const auto at = sources_.find(node);
  return at != sources_.end() && at->second->member && at->second->life == life;
}

}  // namespace headrace
