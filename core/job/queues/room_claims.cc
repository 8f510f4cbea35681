#include "core/job/queues/room_claims.h"

#include <algorithm>

#include "core/base/timers/owners.h"

namespace headrace::job {

void RoomClaims::expire(Claims& claims, MonoTime now) {
  std::erase_if(claims.waiting, [&](const Claim& claim) { return claim.until <= now; });
}

bool RoomClaims::admit_transfer(MonoTime now, const Queue& queue, const NodeId& from,
                                std::uint64_t jobs) {
  if (queue.spec.drop_oldest || queue.spec.max_length == kNoLimit) return true;
  Claims& claims = by_queue_[queue.number];
  expire(claims, now);
  auto& waiting = claims.waiting;
  const auto own = std::ranges::find(waiting, from, &Claim::from);
  const auto ahead = own == waiting.begin() ? 0 : waiting.front().jobs;
  if (queue.limited_length() + ahead + jobs > queue.spec.max_length) {
    // g++ 12 miscompiles an assignment to the conditional itself: one branch gets no `until`.
    Claim& claim = own != waiting.end() ? *own : waiting.emplace_back();
    claim = {from, jobs, now + timers::kRoomClaimLasts};
    return false;
  }
  if (own != waiting.end()) {
    waiting.erase(own);
    claims.credit = std::max(claims.credit, jobs);
  }
  return true;
}

std::uint64_t RoomClaims::reserved(MonoTime now, const Queue& queue) {
  const auto at = by_queue_.find(queue.number);
  if (at == by_queue_.end() || at->second.credit > 0) return 0;
  expire(at->second, now);
  return at->second.waiting.empty() ? 0 : at->second.waiting.front().jobs;
}

void RoomClaims::added_here(const Queue& queue, std::uint64_t jobs) {
  if (const auto at = by_queue_.find(queue.number); at != by_queue_.end())
    at->second.credit -= std::min(at->second.credit, jobs);
}

}  // namespace headrace::job
