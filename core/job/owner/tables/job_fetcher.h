// JobFetcher: reads a job so that the caller can change it. A job may change while it is being
// read, so each change is reported to on_changed(), which replaces or drops the outdated copies.
#pragma once

#include "core/job/owner/tables/active_jobs.h"
#include "core/job/owner/tables/job_storage.h"

namespace headrace::job {

class JobFetcher final {
 public:
  JobFetcher(JobStorage& storage, ActiveJobs& active) : storage_(storage), active_(active) {}

  // Calls `use` now or in a later turn, with the job as it is then. Fails with kNotFound or kStore.
  using Fetched = std::function<void(Turn& turn, const Result<JobPtr>& job)>;
  void fetch(Turn& turn, std::uint64_t number, Fetched use, bool with_payload = false);
  // The same for one or more different jobs, which `use` gets together. They may lack their params.
  using AllFetched = std::function<void(Turn& turn, const std::vector<Result<JobPtr>>& jobs)>;
  void fetch_all(Turn& turn, const std::vector<std::uint64_t>& numbers, AllFetched use);
  bool is_fetching(std::uint64_t number) const { return reads_.contains(number); }
  void on_changed(const JobPtr& job);
  void on_amended(const JobPtr& job);  // Instead of on_changed(), for a job that goes on waiting.

  // For one read of many jobs at a time.
  struct Tracked {
    std::set<std::uint64_t> changed, amended;  // An amended job is in both sets.
  };
  void begin_tracking() { tracked_.emplace(); }
  bool is_tracking() const { return tracked_.has_value(); }
  Tracked end_tracking() { return *std::exchange(tracked_, {}); }

 private:
  struct Reads {
    unsigned count = 0;
    JobPtr newest;  // Null unless the job has changed since the first read began.
  };

  Result<JobPtr> end_read(const Now& now, std::uint64_t number,
                          const Result<Lookups::Found>& found);

  JobStorage& storage_;
  ActiveJobs& active_;
  ByNumber<Reads> reads_;
  std::optional<Tracked> tracked_;
};

}  // namespace headrace::job
