// StoredJobs: the jobs in a data directory that no node uses, such as a backup.
//
// Opens no node and changes no file. Holds the jobs' rows in memory, but no large payloads or
// results. Shows each job as it was stored, even if the job has expired since. One thread.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <memory>

#include "core/job_store/filter.h"
#include "core/job_store/segment.h"
#include "core/store/memory_store.h"

namespace headrace::cli {

class StoredJobs final {
 public:
  // Fails as survey() does. Damage is no failure: see sound().
  static Result<StoredJobs> read(const std::filesystem::path& data);

  // If false, the directory is damaged and jobs may be missing.
  bool sound() const { return sound_; }
  // The node that the directory belongs to. Zero if `identity.key` is missing or damaged.
  const NodeId& owner() const { return from_.owner; }

  // Like JobControl::search(). kInvalid.
  Result<JobPage> search(const JobFilter& filter) const;
  // Calls `use` with every job, in the order of adding. A job lacks its errors and its result.
  Result<void> each(const std::function<void(const job::Job&)>& use) const;

 private:
  Result<void> count_finished_parts(const Snapshot& rows);
  // Calls `use` with each job that `filter` takes, until `use` returns false.
  Result<void> walk(const job::Filter& filter,
                    const std::function<bool(job::JobReader&, job::Job&)>& use) const;

  std::unique_ptr<MemoryStore> store_ = std::make_unique<MemoryStore>();
  job::ViewContext from_{};
  std::map<JobId, JobParts> finished_parts_;  // By wait key, and without the totals.
  bool sound_ = false;
};

// The queues whose settings the store has. kStore.
Result<job::QueueTablePtr> read_stored_queues(const Snapshot& rows);
// The segments that have jobs, in ascending order.
std::vector<std::uint64_t> stored_segments(const Snapshot& rows);

// The ID of the node that owns a data directory. Zero if `identity.key` is missing or damaged.
NodeId owner_of_directory(const std::filesystem::path& data);

}  // namespace headrace::cli
