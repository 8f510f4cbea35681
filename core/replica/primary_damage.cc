// What the primary does about a replica that is damaged but still works.
//
// Such a replica keeps voting and storing entries, because a blank replica can be replaced only
// while the other voters are a quorum. Only the primary starts a rebuild, so two damaged backups
// cannot give up their votes together.
#include <algorithm>

#include "core/replica/primary.h"

namespace headrace::replica {

void Primary::tend_damage() {
  if (self_.damaged) {
    if (const NodeId to = intact_successor(); !to.is_zero() && transfer(to)) {
      self_.note(LogCode::warning("replica.primary_damaged"),
                 "the replica of this host is damaged, so another host becomes the primary");
    }
    return;
  }
  if (self_.turn.mono < beat_at_) return;
  for (auto& [host, follower] : followers_) {
    // A copy that meets damage in the primary's files would end a second replica.
    const bool can_copy =
        follower.damaged_since() <= self_.intact_at && follower.in_touch() && follower.has_room();
    if (!can_copy || !quorum_works(self_.config(), {.without = host})) {
      rebuilds_.erase(host);
      continue;
    }
    const Index entry = renew(rebuilds_[host], limits::kReplicaLateAfter);
    if (!quorum_works(self_.config(), {.without = host, .stored = entry})) continue;
    rebuilds_.erase(host);
    follower.dismiss();
    self_.send(host, follower.replica(), RemovalNotice{RemovalNotice::Why::kReplaced});
  }
}

bool Primary::wants_verification() const {
  return !self_.damaged && std::ranges::any_of(followers_, [this](const auto& one) {
    return one.second.is_damaged() && one.second.damaged_since() > self_.intact_at;
  });
}

bool Primary::may_keep_vote() const { return !intact_successor().is_zero(); }

// A host with a full disk would transfer the leadership back.
NodeId Primary::intact_successor() const {
  const NodeId best = best_successor({});
  const FollowerProgress* follower = follower_of(best);
  return follower != nullptr && follower->has_room() && !follower->is_damaged() ? best : NodeId{};
}

}  // namespace headrace::replica
