// LateKeys: gives a waiting job the keys that its task has declared after the job's add.
//
// A new key in a declaration starts a sweep over the waiting jobs of that topic. No job of the topic
// starts meanwhile, so that no newer job overtakes the older jobs of its key. A job keeps its place.
// The sweep misses a job that comes from another owner later, and a restart ends the sweep. So each
// job is checked again before it starts.
#pragma once

#include <set>

#include "core/job/owner/lifecycle/job_finisher.h"

namespace headrace::job {

class LateKeys final {
 public:
  LateKeys(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, JobFetcher& fetcher,
           WaitingJobs& waiting, JobFinisher& finisher)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        fetcher_(fetcher),
        waiting_(waiting),
        finisher_(finisher) {}

  // Call this after the queues have followed a new table.
  void on_tasks_changed(Turn& turn, const TaskTable& before);
  bool is_sweeping(const std::string& topic) const {
    return !sweeps_.empty() && sweeps_.contains(topic);
  }
  // For a waiting job. Returns true if the job must not start now. It may have moved to another
  // lane, have finished as a duplicate or for lack of a key, or wait for the read of its key's holder.
  bool apply(Turn& turn, const JobPtr& job) {
    return queues_.table()->tasks().has_keys() && give_keys(turn, job);
  }

 private:
  struct Sweep;
  struct Rival {  // The holder of the unique key that a job gets.
    JobId id;
    JobPtr job;  // Null if it cannot be read here.
  };

  void find_jobs(Turn& turn, const std::string& topic);
  void sweep_page(Turn& turn, const std::shared_ptr<Sweep>& sweep);
  void end_sweep(const std::string& topic);
  bool can_get_keys(const Job& job) const {
    return waiting_.contains(job) && !job.waits() && !job.params_dropped;
  }
  bool give_keys(Turn& turn, const JobPtr& job, const Rival* known = nullptr);
  Result<JobExtras> keys_for(const Job& job, const TaskOptions& task) const;
  void read_rival(Turn& turn, const Job& job, const UniqueKeys::Holder& holder);
  void end_duplicate(Turn& turn, const JobPtr& job, const Rival& rival);
  void take_unique_key(Turn& turn, const std::string& name, const Job& job);

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  JobFinisher& finisher_;
  std::multiset<std::string> sweeps_;  // Their topics.
};

}  // namespace headrace::job
