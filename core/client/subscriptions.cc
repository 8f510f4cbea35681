#include "core/client/subscriptions.h"

#include <algorithm>
#include <utility>

namespace headrace::client {
namespace {

// Each repeat brings all retained events, so a client that keeps losing events asks less often.
constexpr Millis kFirstPause{1'000}, kLongestPause{8'000};

// The ID of a durable event does not count the publisher's events, so only its duplicates are known.
EventId numbered(const EventId& id, std::uint64_t seq) {
  return id.low() == seq ? id : EventId::from_halves(id.high() ^ id.low(), 1);
}

// At the node, duplicates would use up a count.
bool wants_repeats(const Wanted& wanted) {
  return (wanted.latest || wanted.topic.starts_with("$sys")) && !wanted.count;
}

}  // namespace

call::Subscribe Subscriptions::call_for(std::uint64_t number, const Entry& entry) const {
  const auto token = first_token_ == 0 ? 0 : first_token_ + number;
  return {number, entry.wanted, token, entry.events, entry.repeats};
}

call::Subscribe Subscriptions::add(std::uint64_t number, Wanted wanted) {
  return call_for(number, all_.emplace(number, Entry{std::move(wanted)}).first->second);
}

std::vector<call::Any> Subscriptions::end_all() {
  std::vector<call::Any> calls;
  for (const auto& [number, entry] : std::exchange(all_, {}))
    calls.emplace_back(call::Unsubscribe{number});
  return calls;
}

const Wanted* Subscriptions::find(std::uint64_t number) const {
  const auto found = all_.find(number);
  return found == all_.end() ? nullptr : &found->second.wanted;
}

bool Subscriptions::on_event(const wire::ClientEventMessage& event, bool is_whole) {
  const auto found = all_.find(event.subscription);
  if (found == all_.end()) return false;
  Entry& entry = found->second;
  ++entry.events;
  entry.has_lost |= !is_whole;
  if (!entry.wanted.latest || !is_whole) return true;
  const auto id = numbered(event.id, event.seq);
  if (entry.seen.has(event.topic, id)) return false;
  entry.seen.note(event.topic, id);
  return true;
}

void Subscriptions::on_lost(std::uint64_t number, const std::vector<LostEvent>& lost) {
  const auto found = all_.find(number);
  if (found == all_.end()) return;
  Entry& entry = found->second;
  for (const LostEvent& event : lost)
    entry.seen.on_evicted(event.node, event.topic, numbered(event.id, event.seq));
  entry.has_lost |= !entry.seen.take_missed().empty();
}

std::uint64_t Subscriptions::digest() const {
  wire::KnownSubscriptions known;
  for (const auto& [number, entry] : all_)
    known.all.push_back({number, entry.events, entry.repeats});
  return known.digest();
}

std::vector<call::Any> Subscriptions::compare(const wire::KnownSubscriptions& known,
                                              std::vector<Missed>& missed) {
  using Known = wire::KnownSubscriptions::One;
  std::vector<call::Any> calls;
  for (const Known& one : known.all) {
    if (!all_.contains(one.number)) calls.emplace_back(call::Unsubscribe{one.number});
  }
  for (auto& [number, entry] : all_) {
    const auto one = std::ranges::lower_bound(known.all, number, {}, &Known::number);
    const bool is_known = one != known.all.end() && one->number == number;
    if (is_known && one->events > entry.events) {
      missed.push_back({number, one->events - entry.events});
      entry.has_lost = true;
    }
    if (is_known) entry.events = one->events;
    // A new registration knows neither which topics were cleared meanwhile, nor which members changed.
    if (!is_known && entry.is_established && wants_repeats(entry.wanted)) ++entry.repeats;
    if (!is_known || one->repeats < entry.repeats || one->awaits_receipt)
      calls.emplace_back(call_for(number, entry));
  }
  return calls;
}

std::vector<call::Any> Subscriptions::ask_for_repeats(MonoTime now) {
  std::vector<call::Any> calls;
  for (auto& [number, entry] : all_) {
    if (!wants_repeats(entry.wanted) || now < entry.repeat_at) continue;
    if (!std::exchange(entry.has_lost, false)) {
      entry.pause = {};
      continue;
    }
    entry.pause = std::clamp(2 * entry.pause, kFirstPause, kLongestPause);
    entry.repeat_at = now + entry.pause;
    ++entry.repeats;
    calls.emplace_back(call_for(number, entry));
  }
  return calls;
}

}  // namespace headrace::client
