// SegmentIndex: knows the segments of a store, and folds (compacts) a segment once it has many rows
// or a job past its retention. One thread. Nothing blocks. Each segment takes about 100 bytes.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/job_store/filter.h"
#include "core/job_store/fold.h"
#include "core/job_store/ids/tombstones.h"
#include "core/job_store/tag_index.h"
#include "core/job_store/workflow_segments.h"
#include "core/turn/turn.h"

namespace headrace::job {

class SegmentIndex final {
 public:
  static constexpr std::size_t kFoldRows = 32;  // Roughly the most rows that a lookup reads.

  explicit SegmentIndex(Retention retention) : history_(retention) {}
  void follow(QueueTablePtr queues) { history_.follow(std::move(queues)); }

  // `expired` is called for each unsuccessful job whose retention is over. If it returns false, the
  // job stays until release().
  void report_expired_to(std::function<bool(std::uint64_t job)> expired) {
    expired_ = std::move(expired);
  }
  // Returns false if the job is not past its retention.
  bool release(std::uint64_t job);

  // Returns true if these are the segment's first rows.
  bool add_rows(std::uint64_t segment, std::size_t rows);
  // Counts a job that is new to the index, in its current state.
  void add(const Standing& job);
  // Call after finished jobs have been added out of the order of their stamps.
  void sort_history() { history_.sort(); }
  WorkflowSegments& workflows() { return workflows_; }
  TagIndex& tags() { return tags_; }
  // The stamp for a job that finishes at `now`. Stamps increase strictly.
  StoreTime next_stamp(StoreTime now) const { return std::max(now, last_stamp_ + Micros{1}); }
  void ended(const Standing& job);
  void remove(const Standing& ended);
  // Marks the job as retried. The caller must write the job's state.
  void retried(Standing& ended, const JobId& copy, StoreTime now);
  void set_spare_bytes(std::uint64_t bytes) { history_.set_spare_bytes(bytes); }
  const History& history() const { return history_; }
  // Call for a job from another owner. The job may have been here before.
  void arrived(const JobId& id) {
    if (folding_) arrived_.push_back(id);
  }
  const RetentionCutoff& horizon(StoreTime now);
  RetentionCutoff share_horizon(StoreTime now) {  // For another thread.
    horizon(now);
    return history_.share_horizon();
  }
  TombstoneTimes& tombstones() { return tombstones_; }
  const TombstoneTimes& tombstones() const { return tombstones_; }
  // The tombstone has become a plain id, which the next fold erases.
  void tombstone_lifted(std::uint64_t job) { make_stale(segment_of(job)); }

  bool has(std::uint64_t segment) const { return segments_.contains(segment); }
  bool has_unfinished(std::uint64_t segment) const {
    return has(segment) && segments_.at(segment).unfinished > 0;
  }
  // The next `most` segments that may have jobs for `filter`, in the filter's order. If the filter
  // takes active jobs but no waiting jobs, `active` must hold the segments of the active jobs.
  std::vector<std::uint64_t> after(std::optional<std::uint64_t> last, const Filter& filter,
                                   std::size_t most,
                                   const std::set<std::uint64_t>& active = {}) const;
  bool may_match(std::uint64_t segment, const Filter& filter) const;  // Ignores active jobs.

  // Call once a turn, after the turn's rows are written.
  void fold_some(Turn& turn, StoreTime now);
  MonoTime next_timer(MonoTime mono, StoreTime now) const;
  void invariants() const;  // See core/base/invariant.h.

 private:
  struct Summary {
    StoreTime oldest_id = StoreTime::max();
    std::size_t rows = 0;
    std::uint16_t unfinished = 0;
    std::uint16_t succeeded = 0, unsuccessful = 0;  // The retained jobs.
    bool stale = false;                             // Has jobs to erase that no fold has seen yet.

    std::uint16_t& kept(Kept kind) { return kind == kSucceeded ? succeeded : unsuccessful; }
    bool may_match(const Filter& filter) const;
  };

  Summary& summary(std::uint64_t segment);
  void set_oldest_id(std::uint64_t segment, StoreTime stamp);
  Summary& make_stale(std::uint64_t segment);
  std::vector<std::uint64_t> choose(StoreTime ids_gone);
  void folded(Turn& turn, std::uint64_t segment, const Result<CompactedRows>& result);

  History history_;
  std::function<bool(std::uint64_t job)> expired_;
  TagIndex tags_;
  WorkflowSegments workflows_;
  TombstoneTimes tombstones_;
  std::map<std::uint64_t, Summary> segments_;
  std::set<std::pair<StoreTime, std::uint64_t>> by_oldest_id_;
  std::set<std::uint64_t> to_fold_;
  std::set<std::uint64_t> unreadable_;
  StoreTime last_stamp_{};
  bool folding_ = false;
  std::vector<JobId> arrived_;  // The jobs that arrived during the fold.
  MonoTime fold_at_{};          // The earliest time for the next fold.
  MonoTime retry_at_ = kNever;
};

}  // namespace headrace::job
