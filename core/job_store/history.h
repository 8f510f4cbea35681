// History: which of the jobs that have ended are still kept. Each queue keeps those that succeeded, and the others, up
// to an age and a count. What has passed either is shown no more at once; its rows go with the next fold.
//
// One thread. Memory: 16 bytes for each job that is kept.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>

#include "core/job_store/record.h"
#include "core/job_store/retention.h"
#include "core/queue/queue_table.h"

namespace headrace::job {

enum Kept : std::uint8_t { kSucceeded, kFailed };
inline Kept kept_as(JobState state) { return state == JobState::kSucceeded ? kSucceeded : kFailed; }

// What was kept at one moment. A value, for the threads that read.
struct RetentionCutoff {
  using Ending = std::pair<StoreTime, std::uint64_t>;  // stamp and number
  static constexpr Ending kNothing{StoreTime::min(), 0};

  std::map<std::string, std::array<Ending, 2>> gone{};  // up to these, by queue and Kept
  StoreTime ids_gone = StoreTime::min();

  bool shows(const Standing& job) const;
};

class History final {
 public:
  // For queues that don't say otherwise.
  explicit History(Retention usual) : usual_(usual) {}
  void follow(QueueTablePtr queues);

  // In any order until opened(), then in that of their stamps.
  void add(const Standing& ended);
  void opened();
  void remove(const Standing& ended);
  // The job has been retried, so it no longer counts as unhandled.
  void retried(const Standing& ended);
  // The retained jobs that are Standing::unhandled(). `queue` is as in ExtendedState::ended_in.
  std::uint64_t unhandled(const std::string& queue) const;
  std::uint64_t unhandled() const;  // of all queues
  void invariants() const;          // See core/base/invariant.h.

  void trim(StoreTime now, const std::function<void(std::uint64_t job, Kept)>& gone);
  StoreTime next_trim() const { return next_trim_; }
  const RetentionCutoff& horizon() const { return horizon_; }

 private:
  struct Entry {
    StoreTime stamp;
    std::uint64_t job : 62;
    bool removed : 1;
    bool unhandled : 1;

    RetentionCutoff::Ending ending() const { return {stamp, std::uint64_t{job}}; }
  };
  struct Shelf {
    std::deque<Entry> entries;
    std::uint64_t kept = 0, most = 0, unhandled = 0;
    Millis age{};
  };
  using Shelves = std::array<Shelf, 2>;  // by Kept

  void set_limits(const std::string& queue, Shelves& shelves) const;
  // Returns the entry of a retained job, which then no longer counts as unhandled.
  static Entry& handle(Shelf& shelf, const Standing& job);

  Retention usual_;
  QueueTablePtr queues_;
  std::map<std::string, Shelves> shelves_;  // by ExtendedState::ended_in
  RetentionCutoff horizon_;
  StoreTime next_trim_ = StoreTime::max();
};

}  // namespace headrace::job
