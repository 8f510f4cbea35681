// The invariants of membership.
#include "core/base/invariant.h"
#include "core/member/membership.h"
#include "headrace/limits/membership.h"

namespace headrace {

void MemberTable::invariants() const {
  MemberTable recount;
  for (const MemberRecord& member : all_) {
    HEADRACE_INVARIANT(find(member.id()) == &member, "The index finds each member by its id.");
    recount.count(member);
  }
  HEADRACE_INVARIANT(live_ == recount.live_ && hash_ == recount.hash_,
                     "The count and the hash of the view cover exactly the live members.");
  HEADRACE_INVARIANT(4 * all_.size() <= 3 * slots_.size(), "A quarter of the index stays empty.");
}

void Suspicions::invariants() const {
  for (const auto& [member, suspicion] : running_) {
    HEADRACE_INVARIANT(!suspicion.by.empty() && suspicion.by.size() <= suspicion.expected + 1,
                       "A suspicion has an accuser, and at most the expected confirmations.");
    HEADRACE_INVARIANT(next_ <= suspicion.deadline,
                       "The timer of suspicions fires no later than the first deadline.");
  }
}

void BroadcastQueue::invariants() const {
  HEADRACE_INVARIANT(entries_.size() == slots_.size(), "Each subject of gossip has one entry.");
  for (const auto& [order, entry] : entries_) {
    HEADRACE_INVARIANT(*entry.slot == order, "The slot of a subject names the subject's entry.");
  }
}

void Prober::invariants() const {
  const auto& members = shared_.table.all();
  std::size_t in_round = 0;
  for (const MemberRecord& member : members) {
    HEADRACE_INVARIANT(member.in_round || !member.live() || &member == &shared_.self(),
                       "Every other live member is in the round of probes.");
    in_round += member.in_round ? 1 : 0;
  }
  for (const auto place : round_) {
    HEADRACE_INVARIANT(place < members.size() && members[place].in_round,
                       "The round of probes names only members that are marked for it.");
  }
  HEADRACE_INVARIANT(round_.size() == in_round && next_in_round_ <= round_.size(),
                     "The round of probes has one place for each marked member.");
  HEADRACE_INVARIANT(relays_.size() <= limits::kRelayedPings,
                     "The pings for other members stay within their limit.");
}

void Membership::invariants() const {
  shared_.table.invariants();
  if (stores_) {
    HEADRACE_INVARIANT(left_ == (next_timer() == kNever), "A leaf pings until it leaves.");
    return;
  }
  leaves_.invariants();
  shared_.suspicions.invariants();
  shared_.gossip.invariants();
  prober_.invariants();
  const MemberRecord& self = shared_.self();
  HEADRACE_INVARIANT(self.id() == shared_.self_id && !self.in_round,
                     "A node is the first member of its own view, and does not probe itself.");
  HEADRACE_INVARIANT(self.state == (left_ ? MemberState::kLeft : MemberState::kAlive),
                     "A node believes itself alive until it leaves.");
  if (left_) {
    HEADRACE_INVARIANT(next_timer_ == kNever, "A node that has left sets no timer.");
    return;
  }
  std::size_t suspects = 0;
  for (const MemberRecord& member : members()) {
    if (member.state != MemberState::kSuspect) continue;
    HEADRACE_INVARIANT(shared_.suspicions.accuser(member.id()).has_value(),
                       "A suspected member has a suspicion that runs out.");
    ++suspects;
  }
  HEADRACE_INVARIANT(shared_.suspicions.size() == suspects, "Only suspects have a suspicion.");
  HEADRACE_INVARIANT(shared_.gossip.empty() || gossip_at_ != kNever,
                     "Gossip that waits has a time to be sent.");
  HEADRACE_INVARIANT(next_timer_ <= std::min(gossip_at_, shared_.suspicions.next()),
                     "The timer fires no later than gossip is due or a suspicion runs out.");
}

}  // namespace headrace
