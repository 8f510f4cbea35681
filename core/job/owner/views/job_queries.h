// JobQueries: answers lookups and searches, from the store and from the jobs of level memory.
#pragma once

#include "core/job/owner/views/queue_statistics.h"
#include "core/job_store/search.h"

namespace headrace::job {

class JobQueries final {
 public:
  JobQueries(JobStorage& storage, ActiveJobs& active, QueueStatistics& statistics)
      : storage_(storage), active_(active), statistics_(statistics) {}

  // kAwaited also finds a job that is past its retention, while the job's rows exist.
  enum class Look { kPlain, kWithPayload, kAwaited };
  using Seen = std::function<void(Result<JobInfo> info)>;
  // Calls `seen` once, now or in a later turn. Fails with kNotFound or kStore. The stored
  // result is read only if it has at most `result_bytes`. See also Lookups::Question::wanted.
  void look(Turn& turn, const JobId& id, Seen seen, Look how = Look::kPlain,
            std::uint64_t result_bytes = UINT64_MAX, std::function<bool()> wanted = {});
  void find(Turn& turn, Search search);

  // --- These read nothing from the store.
  std::vector<JobInfo> find_in_memory(const Now& now, const JobFilter& filter) const;
  bool made(const JobId& id) const { return storage_.numbers().number_in(id) != 0; }
  bool surely_runs(const JobId& id) const;  // False may be wrong.
  bool is_dispatched_to(std::uint64_t number, const NodeId& node) const;
  // Whether a caller has given this ID to one of the newest jobs.
  bool has_added_lately(const JobId& id) const { return storage_.caller_ids().may_be_recent(id); }
  const WorkerNames& worker_names() const { return storage_.journal().worker_names(); }
  // Adds the names of the workers that to_info() knows only by their IDs.
  void name_workers(JobInfo& info) const;

 private:
  JobInfo complete(JobInfo info, const Job& job, Look how) const;
  std::vector<std::uint64_t> active_for(const Filter& filter) const;

  JobStorage& storage_;
  ActiveJobs& active_;
  QueueStatistics& statistics_;
};

}  // namespace headrace::job
