// EventIntake: the retained events for one registration, and the losses that make a publisher send
// those events again.
#include <algorithm>

#include "core/event/event_id.h"
#include "core/event/event_intake.h"

namespace headrace {
namespace {

bool is_news(LatestSeen& seen, const wire::EventMessage& event, EventId id, bool is_of_client) {
  using enum LatestSeen::OfClient;
  if (seen.has(event.topic, id)) return false;
  const auto rank = is_of_client ? seen.note_of_client(event.topic, event.time) : kFirst;
  if (rank == kOutdated) return false;
  const bool is_tombstone = event.params.empty() && event.payload.empty();
  if (!is_tombstone || rank == kNewest || seen.needs_tombstone(event.topic, id)) return true;
  seen.note(event.topic, id);
  return false;
}

}  // namespace

// The publisher has decided that it is offered the event; whether it still stands there, and has had
// nothing newer, shows here.
EventIntake::Placed EventIntake::place_latest(const EventOrigin& origin,
                                              const wire::EventMessage& event,
                                              const wire::EventExtras& extras, MonoTime now) {
  const RegistrationId id = extras.latest;
  const auto standing = registrations_.offered(event.topic, 0);
  if (!standing || !std::binary_search(standing->begin(), standing->end(), id)) {
    return Placed::kTaken;
  }
  Taker& taker = takers_.at(id);
  const auto event_id = headrace::event_id(origin.node, origin.life, event.seq);
  if (taker.latest && !is_news(*taker.latest, event, event_id, extras.is_of_client))
    return Placed::kTaken;
  EventOrigin own = origin;
  own.catches_up = true;
  return place({event.depth, {&taker}, false}, own, event, 0, now);  // as if it stood there alone
}

// For a queue in which older events make room. Returns their number.
std::uint64_t EventIntake::push_latest(Taker& taker, const EventOrigin& origin,
                                       const wire::EventMessage& event) {
  const auto evicted = taker.queue.push(origin, event, 1, spare_, [&](const EventBatch& old) {
    if (!taker.latest || old.topic() == event.topic) return;
    const EventOrigin& from = old.origin;
    taker.latest->on_evicted(from.node, old.topic(),
                             event_id(from.node, from.life, old.events.front().seq));
  });
  if (evicted > 0) collect_losses(taker);
  return evicted;
}

// A registration asks for no more until it has handled what it was sent, which sets the pace.
void EventIntake::collect_losses(Taker& taker) {
  if (!taker.latest || taker.queue.is_catching_up()) return;
  for (const auto& [publisher, from] : taker.latest->take_missed()) note_loss(publisher, from);
}

void EventIntake::repeat_latest(RegistrationId id, const std::vector<LostEvent>& lost,
                                const NodeId& self) {
  const auto found = takers_.find(id);
  if (found == takers_.end()) return;
  auto& latest = found->second.latest;
  if (!latest) return;
  for (const LostEvent& event : lost) {
    const auto source = sources_.find(event.node);
    const auto own_id =
        event_id(event.node, source != sources_.end() ? source->second->life : self_, event.seq);
    if (latest->has(event.topic, own_id)) latest->on_evicted(event.node, event.topic, own_id);
  }
  if (!lost.empty()) return collect_losses(found->second);
  latest->forget_events();
  note_loss(self, 0);
  for (const auto& [node, source] : sources_) {
    if (source->member) note_loss(node, 0);
  }
}

void EventIntake::note_loss(const NodeId& publisher, std::uint64_t from) {
  std::uint64_t& lowest = losses_.try_emplace(publisher, from).first->second;
  lowest = std::min(lowest, from);
  touched_ = true;
}

void EventIntake::lose_payloads(const Source& source, std::size_t count) {
  counts_.lost += count;
  if (count > 0) note_loss(source.node, 0);
}

std::optional<std::uint64_t> EventIntake::take_own_losses(const NodeId& self) {
  const auto own = losses_.extract(self);
  return own ? std::optional(own.mapped()) : std::nullopt;
}

// The sender asks for states until it knows the fate of all its bytes, so it also learns of the frames
// that were lost. A publisher that hears none of the repeats takes this node for dead, and then repeats
// everything anyway.
void EventIntake::report_losses() {
  constexpr unsigned kLossRepeats = 120;
  for (Source* source : watched_) {
    if (std::exchange(source->lost_bytes, source->window.lost()) < source->window.lost())
      note_loss(source->node, 0);
  }
  for (const auto& [publisher, from] : std::exchange(losses_, {})) {
    const auto at = sources_.find(publisher);
    if (at == sources_.end()) continue;
    Source& source = *at->second;
    source.losses = {source.losses.number + 1,
                     source.loss_repeats > 0 ? std::min(from, source.losses.from) : from};
    source.loss_repeats = kLossRepeats;
    source.repeat_losses_at = {};
    watch(source);
  }
}

}  // namespace headrace
