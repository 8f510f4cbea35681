// JobChanger: stops, removes and retries jobs on request, in whichever state they are. It also
// finishes expired jobs, and the oldest jobs of each queue that has drop_oldest and is too long.
#pragma once

#include "core/job/owner/lifecycle/job_retrier.h"

namespace headrace::job {

class JobChanger final {
 public:
  JobChanger(JobStorage& storage, Queues& queues, ActiveJobs& active, JobFetcher& fetcher,
             WaitingJobs& waiting, JobNotifier& notifier, JobFinisher& finisher,
             JobRequeuer& requeuer, JobAdmission& admission, ConsumerNodes& nodes)
      : storage_(storage),
        queues_(queues),
        active_(active),
        fetcher_(fetcher),
        waiting_(waiting),
        notifier_(notifier),
        finisher_(finisher),
        requeuer_(requeuer),
        retrier_(storage, queues, fetcher, admission),
        nodes_(nodes) {}

  using Changed = std::function<void(ChangedJobs changed, const After& after)>;
  // Calls `done` once, now or in a later turn.
  void change(Turn& turn, const call::ChangeJobs& call, const AddedBy& by, Changed done);
  void retry(Turn& turn, const call::RetryStep& call, const AddedBy& by, Changed done);
  // Stops a job that a stop of its workflow covers. Fails if only the kill is impossible.
  Result<void> obey_stop(Turn& turn, const JobPtr& job, std::optional<std::uint64_t> kill_after);
  // Another owner has a job with this ID too. If the job here was added here, it is dropped as soon
  // as no worker has it.
  void give_way(const JobId& id, std::function<void()> done);

  // A job that is running or cannot be read is left alone. Its next dispatch checks the expiry.
  void expire(Turn& turn, std::uint64_t number);
  // Drops a limited number of jobs. Call it once a turn.
  void drop_oldest(Turn& turn);

 private:
  using ChangeOne = std::function<Result<bool>(Turn&, const JobPtr&, ChangedJobs& result)>;
  void change_each(Turn& turn, const std::vector<std::uint64_t>& numbers, call::ChangeJobs::How how,
                   ChangeOne change, Changed done);
  void retry_each(Turn& turn, const std::vector<std::uint64_t>& numbers, ChangeOne retry,
                  Changed done);
  bool store_stop(Turn& turn, const JobPtr& root, call::ChangeJobs::How how,
                  std::optional<std::uint64_t> kill_after);
  Result<bool> change_one(Turn& turn, const JobPtr& job, call::ChangeJobs::How how,
                          std::optional<WallTime> kill_at, const AddedBy& by);
  bool drop_unless_begun(Turn& turn, ActiveJob& active);
  Result<void> stop_run(Turn& turn, ActiveJob& active, JobState state,
                        std::optional<WallTime> kill_at);
  void erase(Turn& turn, const JobPtr& job);
  std::uint64_t excess_of(const Queue& queue) const;
  void drop(Turn& turn, const Queue& queue, const Result<JobPtr>& job);

  JobStorage& storage_;
  Queues& queues_;
  ActiveJobs& active_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  JobNotifier& notifier_;
  JobFinisher& finisher_;
  JobRequeuer& requeuer_;
  JobRetrier retrier_;
  ConsumerNodes& nodes_;
  OutgoingJobs& outgoing_ = waiting_.outgoing();
  std::size_t fetching_ = 0;  // The jobs that are being read in order to be dropped.
  MonoTime paused_until_{};
};

}  // namespace headrace::job
