// History: tracks the retention of finished jobs. Each queue limits its succeeded jobs and its
// other finished jobs by age and by count. A job beyond either limit is hidden at once, and the
// next fold (compaction) erases its rows. One thread. Each retained job takes 16 bytes.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "core/job_store/record.h"
#include "core/job_store/retention.h"
#include "core/queue/queue_table.h"

namespace headrace::job {

// The retention class of a finished job. kFailed covers every final state but SUCCEEDED.
enum Kept : std::uint8_t { kSucceeded, kFailed };
inline Kept kept_as(JobState state) { return state == JobState::kSucceeded ? kSucceeded : kFailed; }

// The retention horizon, which says which finished jobs were retained at one moment. A value, for
// the threads that read.
struct RetentionCutoff {
  using Ending = std::pair<StoreTime, std::uint64_t>;  // The stamp and the job number.
  static constexpr Ending kNothing{StoreTime::min(), 0};

  std::map<std::string, std::array<Ending, 2>> gone{};  // The last expired job, by queue and Kept.
  StoreTime ids_gone = StoreTime::min();
  // The jobs that stay past their retention. The History copies the set before it changes a shared one.
  std::shared_ptr<const std::set<std::uint64_t>> spared{};

  bool shows(const Standing& job) const;
};

class History final {
 public:
  // `usual` applies to queues that set no retention of their own.
  explicit History(Retention usual) : usual_(usual) {}
  void follow(QueueTablePtr queues);

  // Unless the jobs come in the order of their stamps, call sort() before any other function.
  void add(const Standing& ended);
  void sort();
  // The earliest stamp that a new job of the same queue and state may have.
  StoreTime earliest_stamp(const Standing& ended) const;
  void remove(const Standing& ended);
  // The job has been retried, so it no longer counts as unhandled.
  void retried(const Standing& ended);
  // The retained jobs that are Standing::unhandled(). `queue` is as in ExtendedState::ended_in.
  std::uint64_t unhandled(const std::string& queue) const;
  std::uint64_t unhandled() const;  // Of all queues.
  std::uint64_t size() const;       // All retained jobs.
  void invariants() const;          // See core/base/invariant.h.

  void trim(StoreTime now, const std::function<void(std::uint64_t job, Kept)>& gone);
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
    std::uint64_t job : 62;
    bool removed : 1;
    bool unhandled : 1;

    RetentionCutoff::Ending ending() const { return {stamp, std::uint64_t{job}}; }
  };
  // The retained jobs of one queue and retention class, the oldest first.
  struct Shelf {
    std::deque<Entry> entries;
    std::uint64_t kept = 0, most = 0, unhandled = 0;
    Millis age{};
  };
  using Shelves = std::array<Shelf, 2>;  // Indexed by Kept.

  void set_limits(const std::string& queue, Shelves& shelves) const;
  // Returns the entry of a retained job, which then no longer counts as unhandled.
  static Entry& handle(Shelf& shelf, const Standing& job);
  bool is_spared(std::uint64_t job) const {
    return horizon_.spared && horizon_.spared->contains(job);
  }
  std::set<std::uint64_t>& edit_spared();

  Retention usual_;
  QueueTablePtr queues_;
  std::map<std::string, Shelves> shelves_;  // By ExtendedState::ended_in.
  RetentionCutoff horizon_;
  std::shared_ptr<std::set<std::uint64_t>> unshared_;  // `horizon_.spared`, unless it is shared.
  StoreTime next_trim_ = StoreTime::max();
};

}  // namespace headrace::job
