// Journal: writes the changes of stored jobs, and reads the jobs back when the store is opened.
//
// A job, or a change of it, takes effect only with its standing (state record). flush() writes the
// standings of a turn together. Large data (contents, payloads, results) is written first, in
// earlier batches if necessary, and means nothing without a standing. So no batch exceeds
// limits::kCommitBytes, yet an add of any size is atomic. sweep() erases the rows left by a crash.
//
// One thread. Only open() and sweep() block, and no write needs a read.
#pragma once

#include <functional>
#include <map>

#include "core/job_store/numbering.h"
#include "core/job_store/segment_index.h"
#include "core/job_store/staged_rows.h"
#include "core/job_store/worker_names.h"
#include "core/store/keys.h"

namespace headrace::job {

class Journal final {
 public:
  explicit Journal(Retention retention) : segments_(retention) {}

  // Callbacks for the store's contents: first all lanes, then the unfinished jobs and the
  // unsuccessful jobs of workflows by number.
  struct Found {
    std::function<void(LaneNumber, const LaneName&)> lane;
    std::function<void(const Standing&)> job;
    std::function<void(const Standing&)> unsuccessful = [](const Standing&) {};
  };
  // Call once, first. Jobs in damaged rows are logged and skipped. Fails with kStore.
  Result<void> open(Turn& turn, const Snapshot& snapshot, const NodeId& node, const Found& found);
  // Whether the add of a job with this number can have been complete when the store was opened.
  bool is_whole(std::uint64_t job) const { return job < whole_below_; }
  // `running` lists the jobs that have a dispatch.
  Result<void> sweep(Turn& turn, const Snapshot& snapshot,
                     const std::vector<std::uint64_t>& running) const;

  // Numbers must ascend. All adds between two calls of cut() or flush() are stored atomically.
  void add(Turn& turn, Job& job);
  // Quicker than add(), for a staged job with the standing of the job that was just added.
  void add_alike(Turn& turn, Job& job);
  // Records a new state of a job, other than the job's end.
  void change(Turn& turn, const Job& job);
  // Records a new state together with new errors.
  void failed(Turn& turn, Job& job);
  void end(Turn& turn, Job& job);
  void remove(Turn& turn, Job& ended);
  // For a job of level memory that has moved away. A stored job becomes a tombstone in a fold.
  void add_tombstone(Turn& turn, const Job& moved);
  // The ID is no longer needed, and the next fold erases it.
  void lift_tombstone(Turn& turn, Job& tombstone);
  // Call this before change(), failed() or end() if the job's notes have changed.
  void put_notes(Job& job);
  // Call this before change() if the job's log of deliveries has changed.
  void put_errors(Job& job);
  // These two take effect atomically with the standings that are being collected.
  void erase(BytesView key) { closing_.erase(key); }
  void attach(const WriteBatch& rows) { closing_.append(rows); }

  static void put_lane(Turn& turn, LaneNumber lane, const LaneName& name);
  // Call after the flush() that has written the end of the lane's last job.
  static void erase_lane(Turn& turn, LaneNumber lane);

  // Makes this turn have a commit, even if nothing changes.
  void touch() { touched_ = true; }
  // Marks a point at which a batch may end.
  void cut(Turn& turn);
  void flush(Turn& turn);
  void end_turn(Turn& turn);
  MonoTime next_timer(const Now& now) const { return segments_.next_timer(now.mono, time(now)); }

  StoreTime time(const Now& now) const { return clock_.at(now.mono); }
  Numbering& numbers() { return numbers_; }
  const Numbering& numbers() const { return numbers_; }
  SegmentIndex& segments() { return segments_; }
  const SegmentIndex& segments() const { return segments_; }
  StagedRows& staged() { return staged_; }
  WorkerNames& worker_names() { return worker_names_; }
  const WorkerNames& worker_names() const { return worker_names_; }

 private:
  Result<void> read_segments(Turn& turn, const Snapshot& snapshot, const Found& found);
  void put_standing(Turn& turn, const Job& job);
  void put_id_standing(Turn& turn, Job& purged);
  void put_outcome(Turn& turn, Job& job);

  Numbering numbers_;
  StoreClock clock_;
  SegmentIndex segments_;
  WorkerNames worker_names_;       // Its changes are written with the next standings.
  std::uint64_t whole_below_ = 0;  // At the opening, rows from this job number on had no standings.
  StoreClock::Reading written_;
  bool touched_ = false;

  StagedRows staged_;
  ContentsWriter contents_;
  std::map<std::uint64_t, Bytes> standings_;  // By segment.
  std::size_t standing_bytes_ = 0;
  WriteBatch closing_;
  Bytes entry_;
};

}  // namespace headrace::job
