// MemoryJobs: the jobs of level memory, which are not stored. It holds all unfinished jobs and the
// newest finished jobs. The limits are kUnstoredJobs, kUnstoredBytes and kUnstoredResults.
#pragma once

#include <deque>
#include <map>
#include <unordered_map>

#include "core/call/answers.h"
#include "core/job_store/filter.h"
#include "core/job_store/retention.h"
#include "core/job_store/tag_index.h"

namespace headrace::job {

class MemoryJobs final {
 public:
  Result<void> has_room(std::size_t jobs, std::size_t bytes) const;  // Fails with kFull.
  void add(const JobPtr& job);
  void end(Job& job, MonoTime now);
  void remove(Job& ended);
  // Replaces the ID that a caller gave to the job.
  void rename(Job& job, const JobId& id);
  // Call this before a finished job is marked as retried.
  void handle(const Job& ended);
  // The retained jobs that are Standing::unhandled(). `queue` is as in ExtendedState::ended_in.
  std::uint64_t unhandled(const std::string& queue) const;
  void invariants() const;  // See core/base/invariant.h.
  void forget_ids(MonoTime now);
  const NumberRange& dropped() const { return dropped_; }  // Covers the jobs that had to make room.

  JobPtr find(std::uint64_t number) const;
  // Visits the jobs by ascending number, as long as `use` returns true.
  void walk(std::uint64_t from, const auto& use) const {
    for (auto at = jobs_.lower_bound(from); at != jobs_.end() && use(at->second);) ++at;
  }
  // The number for a caller's ID, until kIdKept after the job has gone. Otherwise 0.
  std::uint64_t number_of(const JobId& id) const;
  // If the filter takes active jobs but no waiting jobs, `active` must hold their numbers.
  FoundJobs list(const Filter& filter, const ViewContext& from,
                 const std::vector<std::uint64_t>& active) const;

 private:
  std::map<std::uint64_t, JobPtr> jobs_;
  std::map<std::pair<TagHash, std::uint64_t>, const Job*> by_tag_;
  std::size_t bytes_ = 0;  // Of the unfinished jobs.
  std::deque<std::uint64_t> ended_;
  std::size_t ended_bytes_ = 0;
  NumberRange dropped_;
  std::map<std::string, std::uint64_t> unhandled_;  // By queue. No count is 0.
  std::unordered_map<JobId, std::uint64_t> ids_;
  std::deque<std::pair<MonoTime, JobId>> gone_;
};

}  // namespace headrace::job
