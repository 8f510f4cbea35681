// ReadAhead: the waiting jobs that are at hand in memory. Those that were just added stay for a while; others
// are read before their turn comes. The oldest of either kind make room.
//
// One read is under way at a time, of limits::kReadBytes. A job that waits can only end, and none
// starts before it is at hand. So a read need not wait for commits: if it comes too early, it finds no such
// job, or its last dispatch, and that one is left for a later read. One thread.
#pragma once

#include <deque>
#include <functional>

#include "core/job/by_number.h"
#include "core/job/owner/tables/memory_jobs.h"
#include "core/job/queues/queues.h"
#include "core/turn/turn.h"

namespace headrace::job {

class ReadAhead final {
 public:
  static constexpr std::size_t kPayloadBytes =
      64 << 10;  // a larger one is read when its job is dispatched

  // `bytes`: for each of the two kinds. `arrived` hears that jobs have.
  ReadAhead(Queues& queues, const MemoryJobs& unstored, std::size_t bytes,
            std::function<void()> arrived)
      : queues_(queues), memory_jobs_(unstored), bytes_(bytes), arrived_(std::move(arrived)) {}

  // Not if nobody takes it, or more wait before it than there is room for.
  bool worth_keeping(const Lane& lane, const Job& added) const {
    const auto ahead = std::max<std::uint64_t>(lane.waiting.size(), 1) - 1;
    return !lane.lane_set.ready_sets.empty() && ahead * added.memory() < bytes_ * 9 / 10;
  }
  // Until the end of this turn at least.
  void keep(JobPtr added);
  // The next job of `ready_set`. Nothing: it is being fetched. Null: it could not be read, several times.
  std::optional<JobPtr> take(ReadySet& ready_set, std::uint64_t job);
  JobPtr peek(std::uint64_t job) const;  // Null unless take() would return the job.
  void forget(std::uint64_t ended);
  // A job waits again of whose dispatch the store may know nothing yet.
  void wait_for_commits() { must_see_all_ = true; }

  // Of a read that failed and will be tried again; once a minute at most.
  void tell(Turn& turn, const Error& why);
  // Once a turn, after the dispatches.
  void end_turn(Turn& turn);
  MonoTime next_timer() const { return reading_ || wanted_.empty() ? kNever : read_at_; }
  std::size_t memory() const { return added_.bytes + read_.bytes; }

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Pool {
    std::deque<std::uint64_t> order;  // with some that have been taken
    std::size_t bytes = 0;
  };
  struct Held {
    JobPtr job;
    Pool* pool = nullptr;
    std::size_t bytes = 0;
  };
  using Fetched = std::vector<std::pair<std::uint64_t, Result<JobPtr>>>;

  void hold(Pool& pool, std::uint64_t number, JobPtr job);
  std::optional<JobPtr> release(std::uint64_t number);
  void trim(Pool& pool);
  std::vector<std::uint64_t> plan();
  static Fetched fetch(const Snapshot& snapshot, const std::vector<std::uint64_t>& numbers,
                       Turn::Sees sees);
  void fetched(Turn& turn, Fetched jobs);

  Queues& queues_;
  const MemoryJobs& memory_jobs_;
  const std::size_t bytes_;
  const std::function<void()> arrived_;
  ByNumber<Held> held_;
  Pool added_, read_;
  std::deque<ReadySetNumber> wanted_;
  std::size_t job_bytes_ = sizeof(Job);  // of those read last, on average
  bool reading_ = false;
  std::set<std::uint64_t> ended_;  // meanwhile
  bool must_see_all_ = false;
  unsigned failures_ = 0;  // of reads in a row
  MonoTime read_at_{};     // not before
  MonoTime tell_at_{};     // of a failure, likewise
};

}  // namespace headrace::job
