#include "nodes/runtime/member_publisher.h"

#include <algorithm>
#include <utility>

namespace headrace::runtime {

namespace {

constexpr Millis kBeaconAnsweredWithin{500};
// After the first member has answered. The view holds all members and their adverts.
constexpr Millis kViewArrivesWithin{1'000};

}  // namespace

MonoTime MemberPublisher::discovery_ends(const Peer& peer) const {
  if (has_discovered_) return kNever;
  if (!discovers_ || peer.has_view()) return MonoTime{};
  return met_at_ != kNever ? met_at_ + kViewArrivesWithin : alone_at_;
}

// Requests must not wait for ever for a seed that is down.
MonoTime MemberPublisher::listeners_known_at(const Peer& peer) const {
  if (knows_listeners_ || !has_discovered_) return kNever;
  if (has_joined_ || peer.has_view()) return MonoTime{};
  if (met_at_ != kNever) return met_at_ + kViewArrivesWithin;
  return peer.awaits_first_answer() ? kNever : MonoTime{};
}

void MemberPublisher::on_first_beacon(MonoTime now) { alone_at_ = now + kBeaconAnsweredWithin; }

// Each update copies all rows, so a store with many leaves collects the changes of a moment.
MonoTime MemberPublisher::next_timer(const Peer& peer) const {
  constexpr std::size_t kManyLeaves = 32;
  constexpr Millis kBetweenUpdates{100};
  if (!changed_) return std::min(discovery_ends(peer), listeners_known_at(peer));
  return published_at_ + (peer.live_leaves() >= kManyLeaves ? kBetweenUpdates : Millis{0});
}

void MemberPublisher::publish(const Peer& peer, const Now& now) {
  constexpr Millis kRoundTripsKeptFor{1000};  // They change without a report.
  if (peer.live_members() > 1) met_at_ = std::min(met_at_, now.mono);
  has_discovered_ = has_discovered_ || now.mono >= discovery_ends(peer);
  if (now.mono >= listeners_known_at(peer)) {
    knows_listeners_ = true;
    plane_.on_cluster_known();
  }
  const bool becomes_ready = !is_ready_ && has_joined_ && has_discovered_;
  const auto due = std::min<MonoTime>(next_timer(peer), published_at_ + kRoundTripsKeptFor);
  if (now.mono < due && !becomes_ready) return;
  changed_ = false;
  published_at_ = now.mono;
  auto members = peer.members(now);
  const auto events = news_.changes(members);
  // The list changes first, because a program may read the list as soon as it learns of a change.
  board_.set_members(std::move(members));
  if (becomes_ready) board_.set_ready();
  is_ready_ = is_ready_ || becomes_ready;
  for (const auto& event : events) plane_.publish_system(event.topic, event.params);
  for (auto& note : news_.take_notes()) note_(note.code, std::move(note.text));
}

}  // namespace headrace::runtime
