// History: tracks the retention of finished jobs. Each queue limits its succeeded jobs and its
// other finished jobs by age and by count. The succeeded jobs of all queues also share a part of
// the disk and of the memory. A job beyond a limit is hidden at once, and the next fold (compaction)
// erases its rows. One thread. Each retained job takes 24 bytes.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "core/job_store/record.h"
#include "core/job_store/retention.h"
#include "core/queue/queue_table.h"

namespace headrace::job {

// The retention class of a finished job. kFailed covers the jobs of neither other class.
enum Kept : std::uint8_t { kSucceeded, kFailed, kDeadLetter };
inline constexpr std::size_t kKeptClasses = 3;
inline Kept kept_as(const Standing& job) {
  if (job.state == JobState::kSucceeded) return kSucceeded;
  return job.is_dead_letter() ? kDeadLetter : kFailed;
}

// The retention horizon, which says which finished jobs were retained at one moment. A value, for
// the threads that read.
struct RetentionCutoff {
  using Ending = std::pair<StoreTime, std::uint64_t>;  // The stamp and the job number.
  static constexpr Ending kNothing{StoreTime::min(), 0};

  // The last expired job, by queue and Kept.
  std::map<std::string, std::array<Ending, kKeptClasses>> gone{};
  StoreTime ids_gone = StoreTime::min();
  // The jobs that stay past their retention. The History copies the set before it changes a shared one.
  std::shared_ptr<const std::set<std::uint64_t>> spared{};

  bool shows(const Standing& job) const;
};

class History final {
 public:
  // `usual` applies to queues that set no retention of their own.
  explicit History(Retention usual) : usual_(usual) {}
  History(const History&) = delete;
  History& operator=(const History&) = delete;
  void follow(QueueTablePtr queues);
  // Succeeded jobs give way as the disk fills. See Store::spare_bytes().
  void set_spare_bytes(std::uint64_t bytes);

  // Unless the jobs come in the order of their stamps, call sort() before any other function.
  void add(const Standing& ended);
  void sort();
  // The earliest stamp that a new job of the same queue and state may have.
  StoreTime earliest_stamp(const Standing& ended) const;
  void remove(const Standing& ended);
  // Marks a job as retried. A dead letter gets `stamp`, at which its retention period begins.
  void retried(Standing& ended, const JobId& copy, StoreTime stamp);
  // The retained jobs that are Standing::unhandled(). `queue` is as in ExtendedState::ended_in.
  std::uint64_t unhandled(const std::string& queue) const;
  std::uint64_t unhandled() const;  // Of all queues.
  std::uint64_t dead_letter_bytes() const { return totals_[kDeadLetter].bytes; }
  const Retention& usual() const { return usual_; }
  // Covers the jobs that were deleted for this reason since the store was opened.
  const NumberRange& deleted(Deletion why) const { return deleted_[static_cast<std::size_t>(why)]; }
  std::uint64_t size() const;  // All retained jobs.
  void invariants() const;     // See core/base/invariant.h.

  using Gone = std::function<void(std::uint64_t job, Kept)>;
  void trim(StoreTime now, const Gone& gone);
  // Keeps a job that trim() has reported, until release(). The job counts for no limit any more.
  void spare(std::uint64_t job) { edit_spared().insert(job); }
  bool release(std::uint64_t job) { return is_spared(job) && edit_spared().erase(job) > 0; }
  StoreTime next_trim() const { return next_trim_; }
  const RetentionCutoff& horizon() const { return horizon_; }  // Only for this thread.
  RetentionCutoff share_horizon() {
    unshared_.reset();
    return horizon_;
  }

 private:
  struct Entry {
    StoreTime stamp;
    std::uint64_t job;
    std::uint32_t bytes;
    bool removed, unhandled;

    RetentionCutoff::Ending ending() const { return {stamp, job}; }
  };
  // The retained jobs of one queue and retention class, the oldest first.
  struct Shelf {
    std::deque<Entry> entries;
    std::uint64_t kept = 0, unhandled = 0;
    std::uint64_t most = 0;  // kFailed and kDeadLetter have one limit together.
    Millis age{};
    RetentionCutoff::Ending* last_gone = nullptr;  // In `horizon_`.

    const Entry* oldest();  // Null if no job is retained.
  };
  using Shelves = std::array<Shelf, kKeptClasses>;  // Indexed by Kept.
  struct Total {
    std::uint64_t jobs = 0, bytes = 0;
  };

  void set_limits(const std::string& queue, Shelves& shelves) const;
  // Returns the entry of a retained job, which then no longer counts as unhandled.
  static Entry& handle(Shelf& shelf, const Standing& job);
  void take_out(const Standing& job);
  static bool exceeds_count(const Shelves& shelves, Kept kind);
  std::optional<Deletion> exceeded_share() const;
  void drop_oldest(Shelf& shelf, Kept kind, Deletion why, const Gone& gone);
  void trim_queue(Shelves& shelves, StoreTime now, const Gone& gone);
  void trim_to_shares(const Gone& gone);
  bool is_spared(std::uint64_t job) const {
    return horizon_.spared && horizon_.spared->contains(job);
  }
  std::set<std::uint64_t>& edit_spared();

  Retention usual_;
  QueueTablePtr queues_;
  std::map<std::string, Shelves> shelves_;    // By ExtendedState::ended_in.
  std::array<Total, kKeptClasses> totals_{};  // Of all queues.
  std::uint64_t spare_bytes_ = UINT64_MAX;
  std::array<NumberRange, kDeletions> deleted_{};
  RetentionCutoff horizon_;
  std::shared_ptr<std::set<std::uint64_t>> unshared_;  // `horizon_.spared`, unless it is shared.
  StoreTime next_trim_ = StoreTime::max();
};

}  // namespace headrace::job
