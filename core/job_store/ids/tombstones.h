// Tombstones: what a store keeps of a job that has moved to another owner.
//
// A tombstone holds the job's id, the node that took the job, and a fingerprint of its contents. An
// add that is repeated under the id finds the tombstone and makes no second job. The tombstone
// stays until the other node has forgotten the id, which core/engine/tombstone_sweeper finds out.
//
// The functions are pure and run on any thread. TombstoneTimes belongs to the SegmentIndex.
#pragma once

#include <set>
#include <vector>

#include "core/job_store/ids/job_content.h"
#include "core/job_store/segment.h"

namespace headrace::job {

// Covers what a repeated add must have in common with the first add. It is stored, so it must never
// change.
std::uint32_t fingerprint(std::string_view topic, BytesView params, std::uint64_t payload_bytes,
                          BytesView content_digest = {});
// `job` has its contents, or is a tombstone already.
std::uint32_t fingerprint(const Job& job);
// Whether `known` is the fingerprint of an add of this content, which may have had no digest.
bool has_fingerprint(const JobContent& content, std::uint32_t known);
// Compares the contents, or the fingerprint if a job is `purged`.
bool have_same_content(const Job& a, const Job& b);
// For the name of a unique key or of a group. The hash is never 0.
inline std::uint32_t hash_of_key(std::string_view name) { return fingerprint(name, {}, 0) | 1U; }

inline bool has_moved_away(const Standing& job) { return !job.extended->travel.went_to.is_zero(); }

// The standing that keeps the id of a finished job whose other rows are erased. For a job that has
// moved away, this is its tombstone. `finished` has its contents.
Job id_standing(const Job& finished);

// The jobs of these segments that have moved away. A job that is not `purged` yet lacks its id.
// Fails with kStore.
Result<std::vector<Job>> read_moved_away(const Snapshot& store,
                                         const std::vector<std::uint64_t>& segments);

// The indexes of the `ids` that came here from another owner and are still remembered. With
// `tombstones`, an id also counts when its job has moved on. Fails with kStore.
Result<std::vector<std::size_t>> find_remembered(const Snapshot& store,
                                                 const std::vector<JobId>& ids, bool tombstones);

// When each segment that has tombstones is to be swept next.
class TombstoneTimes final {
 public:
  // A segment that already has a time keeps that time.
  void add(std::uint64_t segment, StoreTime due);
  std::vector<std::uint64_t> take_due(StoreTime now, std::size_t most);
  StoreTime next_due() const {
    return by_time_.empty() ? StoreTime::max() : by_time_.begin()->first;
  }

 private:
  std::set<std::uint64_t> segments_;
  std::set<std::pair<StoreTime, std::uint64_t>> by_time_;
};

}  // namespace headrace::job
