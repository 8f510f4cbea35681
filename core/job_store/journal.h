// Journal: writes what becomes of stored jobs, and finds it again when the store is opened.
//
// A standing is what makes a job, or a change of it, count. Those of a turn are collected and written
// together by flush(). Whatever is large (contents, payloads, results) goes ahead, in earlier batches if need
// be, and means nothing without them: so no batch is above limits::kCommitBytes, and yet an add of any size
// is all or none. What a crash has left of such rows, sweep() erases.
//
// One thread; nothing blocks but open() and sweep(), and nothing is read in order to write.
#pragma once

#include <functional>
#include <map>

#include "core/job_store/numbering.h"
#include "core/job_store/segment_index.h"
#include "core/job_store/worker_names.h"
#include "core/store/keys.h"

namespace headrace::job {

class Journal final {
 public:
  explicit Journal(Retention retention) : segments_(retention) {}

  // Hears what the store holds: all lanes, then the unfinished jobs by their numbers.
  struct Found {
    std::function<void(LaneNumber, const LaneName&)> lane;
    std::function<void(const Standing&)> job;
  };
  // Once, first. Jobs in damaged rows are told and passed over. kStore.
  Result<void> open(Turn& turn, const Snapshot& snapshot, const NodeId& node, const Found& found);
  // Whether a job of that number can have been in the store then.
  bool is_whole(std::uint64_t job) const { return job < whole_below_; }
  // `running`: the jobs that have a dispatch.
  Result<void> sweep(Turn& turn, const Snapshot& snapshot,
                     const std::vector<std::uint64_t>& running) const;

  // Numbers ascend. All that is added between two calls of cut() or flush() is there together, or not at all.
  void add(Turn& turn, Job& job);
  // It stands otherwise, and has not ended with that.
  void change(Turn& turn, const Job& job);
  // Likewise, with new errors.
  void failed(Turn& turn, Job& job);
  void end(Turn& turn, Job& job);
  void remove(Turn& turn, Job& ended);
  // For a job of level memory that has moved away. A stored job becomes a tombstone in a fold.
  void add_tombstone(Turn& turn, const Job& moved);
  // The id is no longer needed, and goes with the next fold.
  void lift_tombstone(Turn& turn, Job& tombstone);
  // Before one of these: it has other notes.
  void put_notes(Job& job);
  // Call this before change() if the job's log of deliveries has changed.
  void put_errors(Job& job);
  // Together with the standings that are being collected.
  void erase(BytesView key) { closing_.erase(key); }
  void attach(const WriteBatch& rows) { closing_.append(rows); }

  static void put_lane(Turn& turn, LaneNumber lane, const LaneName& name);
  // After the flush() of its last job's end.
  static void erase_lane(Turn& turn, LaneNumber lane);

  // This turn has a commit, whatever it changes.
  void touch() { touched_ = true; }
  // Here a batch may end.
  void cut(Turn& turn);
  void flush(Turn& turn);
  void end_turn(Turn& turn);
  MonoTime next_timer(const Now& now) const { return segments_.next_timer(now.mono, time(now)); }

  StoreTime time(const Now& now) const { return clock_.at(now.mono); }
  Numbering& numbers() { return numbers_; }
  const Numbering& numbers() const { return numbers_; }
  SegmentIndex& segments() { return segments_; }
  const SegmentIndex& segments() const { return segments_; }
  WorkerNames& worker_names() { return worker_names_; }
  const WorkerNames& worker_names() const { return worker_names_; }

 private:
  Result<void> read_segments(Turn& turn, const Snapshot& snapshot, const Found& found);
  void put_standing(Turn& turn, const Job& job);
  void put_id_standing(Turn& turn, Job& purged);
  void put_outcome(Turn& turn, Job& job);
  void put_contents(Turn& turn);

  Numbering numbers_;
  StoreClock clock_;
  SegmentIndex segments_;
  WorkerNames worker_names_;       // Its changes are written with the next standings.
  std::uint64_t whole_below_ = 0;  // rows of job numbers from here on have no standings yet
  StoreClock::Reading written_;
  bool touched_ = false;

  std::uint64_t first_ = 0;  // job of contents_
  Bytes contents_;
  WriteBatch ids_;                            // of these
  std::map<std::uint64_t, Bytes> standings_;  // by segment
  std::size_t standing_bytes_ = 0;
  WriteBatch closing_;
  Bytes entry_;
};

}  // namespace headrace::job
