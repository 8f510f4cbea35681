// WorkflowSegments: which segments may have the unfinished jobs that a fact about a workflow covers.
//
// The table exists only in memory, and is complete from the opening on. A stop therefore never waits
// for the TagIndex. One thread. Each pair takes about 130 bytes.
#pragma once

#include <set>
#include <utility>

#include "core/job_store/segment.h"

namespace headrace::job {

class WorkflowSegments final {
 public:
  void add(const Job& job) {
    const auto segment = segment_of(job.number);
    for (const JobId& id : {job.root(), job.link->renamed_from, job.link->scope}) {
      if (!id.is_zero() && by_segment_.insert({segment, hash_of(id)}).second)
        by_id_.emplace(hash_of(id), segment);
    }
  }
  void remove(std::uint64_t segment) {
    for (auto at = by_segment_.lower_bound({segment, 0});
         at != by_segment_.end() && at->first == segment; at = by_segment_.erase(at))
      by_id_.erase({at->second, segment});
  }
  // Calls use(segment) for the ID of a root or a scope.
  void each(const JobId& id, const auto& use) const {
    const auto end = by_id_.upper_bound({hash_of(id), UINT64_MAX});
    for (auto at = by_id_.lower_bound({hash_of(id), 0}); at != end; ++at) use(at->second);
  }

 private:
  static std::uint64_t hash_of(const JobId& id) { return std::hash<BytesView>{}(id.raw()); }

  std::set<std::pair<std::uint64_t, std::uint64_t>> by_id_, by_segment_;
};

}  // namespace headrace::job
