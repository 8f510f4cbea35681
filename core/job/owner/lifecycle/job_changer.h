// JobChanger: stops, removes and retries jobs on request, in whichever state they are. It also
// finishes expired jobs, and the oldest jobs of each queue that has drop_oldest and is too long.
#pragma once

#include "core/job/owner/lifecycle/job_admission.h"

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
        admission_(admission),
        nodes_(nodes) {}

  using Changed = std::function<void(ChangedJobs changed, const After& after)>;
  // Calls `done` once, now or in a later turn.
  void change(Turn& turn, const call::ChangeJobs& call, const AddedBy& by, Changed done);
  // Another owner has a job with this ID too. If the job here was added here, it is dropped as soon
  // as no worker has it.
  void give_way(const JobId& id, std::function<void()> done);

  // A job that is running or cannot be read is left alone. Its next dispatch checks the expiry.
  void expire(Turn& turn, std::uint64_t number);
  // Drops a limited number of jobs. Call it once a turn.
  void drop_oldest(Turn& turn);

 private:
  Result<bool> change_one(Turn& turn, const JobPtr& job, call::ChangeJobs::How how,
                          std::optional<WallTime> kill_at, const AddedBy& by);
  bool drop_unless_begun(Turn& turn, ActiveJob& active);
  Result<void> stop_run(Turn& turn, ActiveJob& active, JobState state,
                        std::optional<WallTime> kill_at);
  void erase(Turn& turn, const JobPtr& job);
  Result<void> retry(Turn& turn, const JobPtr& job, const AddedBy& by);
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
  JobAdmission& admission_;
  ConsumerNodes& nodes_;
  OutgoingJobs& outgoing_ = waiting_.outgoing();
  std::size_t fetching_ = 0;  // The jobs that are being read in order to be dropped.
  MonoTime paused_until_{};
};

}  // namespace headrace::job
