// RoomClaims: shares the room below a queue's max_length between the producers at the queue's home
// and the transfer batches of other nodes.
//
// A batch that does not fit is refused, and its sender tries again. Without a claim, a producer at
// the home would take each place as it becomes free, and the batch would never fit. So the room for
// the batch that has waited longest is reserved. Once that batch is in, the home's producers may
// add as many jobs before a reservation binds them again.
//
// Owned by JobAdmission. One thread. It holds at most one claim for each queue and node.
#pragma once

#include <map>
#include <vector>

#include "core/job/queues/lane.h"

namespace headrace::job {

class RoomClaims final {
 public:
  // Returns whether the transfer batch fits now. If it does not, its sender has a claim.
  bool admit_transfer(MonoTime now, const Queue& queue, const NodeId& from, std::uint64_t jobs);
  // The room that an add at this node must leave free.
  std::uint64_t reserved(MonoTime now, const Queue& queue);
  void added_here(const Queue& queue, std::uint64_t jobs);

 private:
  struct Claim {
    NodeId from;
    std::uint64_t jobs = 0;
    MonoTime until{};
  };
  struct Claims {
    std::vector<Claim> waiting;  // The oldest first.
    std::uint64_t credit = 0;    // The jobs that may be added here in spite of the claims.
  };

  static void expire(Claims& claims, MonoTime now);

  std::map<QueueNumber, Claims> by_queue_;
};

}  // namespace headrace::job
