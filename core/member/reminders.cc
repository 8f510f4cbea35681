#include "core/member/reminders.h"

namespace headrace {

void Reminders::add(NodeId suspect) {
  if (suspects_.empty()) next_ = shared_.now + shared_.profile.probe_interval;
  suspects_.insert(suspect);
}

// The interval is not stretched by local health, because a suspicion is not stretched either.
void Reminders::tick() {
  if (shared_.now < next_) return;
  for (auto at = suspects_.begin(); at != suspects_.end();) {
    const MemberRecord* member = shared_.table.find(*at);
    if (member != nullptr && member->state == MemberState::kSuspect) {
      shared_.send(*member, wire::Gossip{{shared_.state_update(*member)}});
      ++at;
    } else {
      at = suspects_.erase(at);
    }
  }
  next_ = suspects_.empty() ? kNever : shared_.now + shared_.profile.probe_interval;
}

}  // namespace headrace
