// FailedKeys: marks an unsuccessful job when a later job succeeds with the same unique key.
//
// The mark refuses a retry after the successful job has been removed, or is past its retention.
// Only the marks are stored. A search of the unsuccessful jobs builds the index of their keys. The
// search is repeated whenever the index has doubled, so nothing has to report the jobs that go.
#pragma once

#include <set>

#include "core/job/owner/lifecycle/later_successes.h"
#include "core/job/owner/tables/outgoing_jobs.h"

namespace headrace::job {

class FailedKeys final {
 public:
  FailedKeys(JobStorage& storage, Queues& queues, JobFetcher& fetcher, OutgoingJobs& outgoing)
      : storage_(storage), queues_(queues), fetcher_(fetcher), outgoing_(outgoing) {}

  // Call this when the store has opened, and when a task has declared a unique key.
  void rebuild(Turn& turn);
  // For a job that has finished here, or has arrived in its final state.
  void on_finished(Turn& turn, const Job& job) {
    if (job.extras || job.state != JobState::kSucceeded) note(turn, job);
  }

 private:
  using Index = std::set<std::pair<std::size_t, std::uint64_t>>;  // The key's hash, and the job.
  struct Success {
    std::string key;  // See UniqueKeys::name_of().
    AddOrder order;
    JobId id;
  };
  static constexpr std::size_t kLeastLimit = 10'000;

  static void enter(Index& index, const Job& job, const TaskTable& tasks);
  void search_jobs(Turn& turn);
  void note(Turn& turn, const Job& job);
  void mark_jobs(Turn& turn, const Success& success, std::uint64_t from);
  bool mark(Turn& turn, const JobPtr& job, const Success& success);

  JobStorage& storage_;
  Queues& queues_;
  JobFetcher& fetcher_;
  OutgoingJobs& outgoing_;
  Index index_;
  std::size_t limit_ = kLeastLimit;  // A larger index is rebuilt.
  bool is_rebuilding_ = false, must_search_again_ = false;
  std::vector<Success> postponed_;  // Until the index has been rebuilt.
};

}  // namespace headrace::job
