// CallerOrder: keeps the repeat of an add from being stored after a later add of the same caller,
// if both jobs have the same ordering key or the same ordered queue.
//
// An add can be missing because it was refused and the refusal was lost. The positions in the
// labels (call::AddLabel) show such a gap. While the caller may still repeat a missing add, each
// later job that has an order gets a mark: a row with its caller, its order and its position. The
// row is written before the job, and refuses lower positions. Without a gap, nothing is written.
//
// Owned by the JobAdmission. One thread. docs/internals/jobs.md has the limits.
#pragma once

#include <cstdint>
#include <map>
#include <unordered_map>

#include "core/call/add_label.h"
#include "core/call/job/new_job.h"
#include "core/job/queues/queues.h"
#include "core/turn/turn.h"

namespace headrace::job {

// A hash of a job's queue and key, or 0 if the job has no order.
std::uint64_t order_of(const QueueTable& table, const std::string& topic, const JobExtras& extras);

class CallerOrder final {
 public:
  explicit CallerOrder(Queues& queues) : queues_(queues) {}
  Result<void> open(const Snapshot& snapshot);

  // The following functions do nothing for an add without a label.
  // Fails with kFull if a later job with the order of this new job has been stored.
  Result<void> check(const call::AddLabel& label, const NewJob& job) const;
  // Call this before the job is created.
  void on_new_job(Turn& turn, const call::AddLabel& label, const NewJob& job);
  // All jobs of this position exist, so that a repeat would create no job.
  void on_complete(Turn& turn, const call::AddLabel& label);
  std::uint64_t order_of(const NewJob& job) const;

  void invariants() const;  // See core/base/invariant.h.

 private:
  struct Caller {
    std::uint64_t next = 0;          // The position after the highest complete position.
    std::uint64_t gaps_below = 0;    // The positions from here to `next` are complete.
    std::uint64_t memory_below = 0;  // A restart loses no job from this position on.
    std::uint64_t prune_at = 0;      // The highest mark that the last pruning has left.
    WallTime marked_at{};
    std::map<std::uint64_t, std::uint64_t> marks;  // The highest position, by order_of().
  };

  Caller& arrive(Turn& turn, const call::AddLabel& label);
  void prune(Turn& turn, std::uint64_t id, Caller& caller, std::uint64_t up_to);
  void forget_old_callers(Turn& turn);

  Queues& queues_;
  std::unordered_map<std::uint64_t, Caller> callers_;
  std::size_t marks_ = 0;
};

}  // namespace headrace::job
