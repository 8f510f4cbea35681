// ReadAhead: the cache of waiting jobs. Jobs that were just added stay in memory for a while, and
// other jobs are read before they are due for dispatch. Each of the two pools evicts its oldest.
//
// One read of about limits::kReadBytes is in progress at a time. A waiting job rarely changes, and
// no job starts before it is cached. So a read waits for commits only after wait_for_commits(). An
// early read finds no job, or finds the job's previous dispatch or wait, and leaves that job for a
// later read. One thread.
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
  // A larger payload is read only when its job is dispatched.
  static constexpr std::size_t kPayloadBytes = 64 << 10;

  // `bytes` is the limit for each of the two pools. `arrived` is called when a read has ended.
  ReadAhead(Queues& queues, const MemoryJobs& unstored, std::size_t bytes,
            std::function<void()> arrived)
      : queues_(queues), memory_jobs_(unstored), bytes_(bytes), arrived_(std::move(arrived)) {}

  // False if no consumer takes the job, or if more jobs wait before it than the cache can hold.
  bool worth_keeping(const Lane& lane, const Job& added) const {
    const auto ahead = std::max<std::uint64_t>(lane.waiting.size(), 1) - 1;
    return !lane.lane_set.ready_sets.empty() && ahead * added.memory() < bytes_ * 9 / 10;
  }
  // Caches the job at least until the end of this turn.
  void keep(JobPtr added);
  // Takes the next job of `ready_set`. Empty while it is being read. Null if reads keep failing.
  std::optional<JobPtr> take(ReadySet& ready_set, std::uint64_t job);
  JobPtr peek(std::uint64_t job) const;  // Null unless take() would return the job.
  void forget(std::uint64_t ended);
  // Call when a job waits again, and the store may not have its latest state yet.
  void wait_for_commits() { must_see_all_ = true; }

  // Logs a read that failed and will be retried, at most once a minute.
  void tell(Turn& turn, const Error& why);
  // Once a turn, after the dispatches.
  void end_turn(Turn& turn);
  MonoTime next_timer() const { return reading_ || wanted_.empty() ? kNever : read_at_; }
  std::size_t memory() const { return added_.bytes + read_.bytes; }

  void invariants() const;  // See core/base/invariant.h.

 private:
  struct Pool {
    std::deque<std::uint64_t> order;  // May include jobs that have been taken.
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
  std::size_t job_bytes_ = sizeof(Job);  // The mean size of the jobs that were read last.
  bool reading_ = false;
  std::set<std::uint64_t> ended_;  // The jobs that ended during the read.
  bool must_see_all_ = false;
  unsigned failures_ = 0;  // Failed reads in a row.
  MonoTime read_at_{};     // The earliest time for the next read.
  MonoTime tell_at_{};     // The earliest time for logging another failure.
};

}  // namespace headrace::job
