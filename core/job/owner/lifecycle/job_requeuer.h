// JobRequeuer: ends dispatches, and puts jobs back into their queues without counting an attempt.
// A job that was stopped, was purged or has expired meanwhile finishes instead.
#pragma once

#include "core/job/owner/lifecycle/job_finisher.h"

namespace headrace::job {

class JobRequeuer final {
 public:
  JobRequeuer(JobStorage& storage, Queues& queues, ActiveJobs& active, JobFetcher& fetcher,
              WaitingJobs& waiting, JobNotifier& notifier, JobFinisher& finisher)
      : storage_(storage),
        queues_(queues),
        active_(active),
        fetcher_(fetcher),
        waiting_(waiting),
        notifier_(notifier),
        finisher_(finisher) {}

  // The caller must then finish the job, or make it wait again.
  JobPtr end_dispatch(std::uint64_t number) { return end_dispatch(number, false); }
  // The job returns to its old position. Does nothing unless the job is active.
  void requeue(Turn& turn, std::uint64_t number);
  void requeue_unsent(Turn& turn, const std::function<bool(const Window*)>& matches);
  // For a job whose handler has handed it back, after end_dispatch(). `after` is the stated delay.
  void hand_back(Turn& turn, const JobPtr& job, std::optional<Millis> after);
  // For an active job whose payload could not be read.
  void on_unreadable(Turn& turn, std::uint64_t number, const Error& why);
  // Finishes an active job that has lost too many workers.
  void give_up(Turn& turn, std::uint64_t number, std::string why);

  std::uint64_t requeued() const { return requeued_; }  // Dispatches that had no outcome.

 private:
  JobPtr end_dispatch(std::uint64_t number, bool returns);
  void cancel_unwanted(Turn& turn, const JobPtr& job);

  JobStorage& storage_;
  Queues& queues_;
  ActiveJobs& active_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  JobNotifier& notifier_;
  JobFinisher& finisher_;
  std::uint64_t requeued_ = 0;
};

}  // namespace headrace::job
