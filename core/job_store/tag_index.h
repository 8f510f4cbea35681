// TagIndex: lists the stored jobs that may have a tag, for each block of 32,768 job numbers.
//
// One rule keeps the index valid: a block gets its rows only when no job can be added to the block
// any more. Numbers are never reused and contents never change, so a readable row is complete,
// whichever release has used the store since. A search scans a block whose rows it cannot read.
//
// One thread. Only open() blocks. The memory holds the newest block and the block that is being built.
#pragma once

#include <map>
#include <set>

#include "core/job_store/segment.h"
#include "core/turn/turn.h"

namespace headrace::job {

inline constexpr std::uint64_t kBlockSegments = 128;
inline constexpr std::uint64_t kBlockJobs = kBlockSegments * kSegmentJobs;

using TagHash = std::uint32_t;  // A collision costs only the read of a job.
TagHash hash_of_tag(std::string_view tag);

class TagIndex final {
 public:
  // Finds one tag in one block. A value for any thread.
  struct Query {
    TagHash tag = 0;
    std::uint64_t block = 0;
    std::optional<Bytes> unwritten{};  // The tag's bucket, if the block is still in memory.

    // Returns the numbers of the jobs, or nullopt if the block must be scanned.
    std::optional<std::vector<std::uint64_t>> read(const Snapshot& snapshot) const;
  };

  // Call after on_segment_added() for all stored segments.
  void open(Turn& turn, const Snapshot& snapshot);
  void on_segment_added(std::uint64_t segment) { ++segments_[segment / kBlockSegments]; }
  void on_segment_erased(Turn& turn, std::uint64_t segment);
  void add(const Job& job);

  // The next `most` blocks with job numbers between the bounds. The read must see all earlier writes.
  std::vector<Query> queries(TagHash tag, std::uint64_t above, std::uint64_t below, bool newest,
                             std::size_t most) const;
  void rebuild(std::uint64_t block);
  void set_room(bool room) { has_room_ = room; }  // Nothing is built while the disk is full.

  // Call after the turn's rows are written. No later add may have a number below `next_job`.
  void end_turn(Turn& turn, std::uint64_t next_job);
  MonoTime next_timer(MonoTime now) const;
  // `segments` are the stored segments of each block. See core/base/invariant.h.
  void invariants(const std::map<std::uint64_t, std::size_t>& segments) const;

 private:
  static constexpr unsigned kBuckets = 32;
  struct Rows {
    struct Bucket {
      Bytes body{};
      TagHash tag = 0;  // These two describe the last entry.
      std::uint64_t job = 0;
    };
    std::array<Bucket, kBuckets> buckets{};
    JobId root{};  // Of the last job, because the next job often has the same root.
    TagHash root_hash = 0;

    void add(const Job& job);
    void write(Turn& turn, std::uint64_t block) const;
  };

  void build(Turn& turn, std::uint64_t from, const std::shared_ptr<Rows>& rows);
  static void erase(Turn& turn, std::uint64_t block);

  std::map<std::uint64_t, std::size_t> segments_;  // How many segments each block has.
  std::map<std::uint64_t, Rows> unwritten_;
  std::uint64_t open_block_ = 0;  // No earlier block can get a job.
  std::set<std::uint64_t> to_build_;
  std::map<std::uint64_t, MonoTime> to_shrink_;  // When these blocks are built again.
  bool is_building_ = false;
  bool has_room_ = true;
};

}  // namespace headrace::job
