#include "nodes/runtime/member_publisher.h"

#include <algorithm>
#include <utility>

namespace headrace::runtime {

// Each update copies all rows, so a store with many leaves collects the changes of a moment.
MonoTime MemberPublisher::next_timer(const Peer& peer) const {
  constexpr std::size_t kManyLeaves = 32;
  constexpr Millis kBetweenUpdates{100};
  if (!changed_) return kNever;
  return published_at_ + (peer.live_leaves() >= kManyLeaves ? kBetweenUpdates : Millis{0});
}

void MemberPublisher::publish(const Peer& peer, const Now& now) {
  constexpr Millis kRoundTripsKeptFor{1000};  // They change without a report.
  const auto due = std::min<MonoTime>(next_timer(peer), published_at_ + kRoundTripsKeptFor);
  if (now.mono < due && !becomes_ready_) return;
  changed_ = false;
  published_at_ = now.mono;
  auto members = peer.members(now);
  const auto events = news_.changes(members);
  // The list changes first, because a program may read the list as soon as it learns of a change.
  board_.set_members(std::move(members));
  if (std::exchange(becomes_ready_, false)) board_.set_ready();
  for (const auto& event : events) plane_.publish_system(event.topic, event.params);
  for (auto& note : news_.take_notes()) note_(note.code, std::move(note.text));
}

}  // namespace headrace::runtime
