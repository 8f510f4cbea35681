// JobFinisher: gives a job its final state, counts the job, and reports it.
#pragma once

#include "core/job/owner/lifecycle/failed_keys.h"
#include "core/job/owner/tables/consumer_nodes.h"
#include "core/job/owner/tables/job_fetcher.h"
#include "core/job/owner/tables/job_notifier.h"
#include "core/job/owner/tables/waiting_jobs.h"

namespace headrace::job {

// The error of a job that is dropped because it has the flag `gives_way`.
inline constexpr const char* kGaveWay = "another node has made it, too, while this one was away";

// The callee must pass the fact on only after this turn's batch has reached the job's level.
using Finished = std::function<void(Turn& turn, const Job& job)>;

// The error of a job that has expired, was stopped or was removed.
const char* why_ended(JobState state);
const char* why_ended(JobState state, const Job& job);  // Also names the cause of a stop.
// The error of a job that is dropped for the holder of its unique key.
std::string why_key_is_taken(const JobId& holder);
// The rest of the window of the job's unique key. max() means that the key has no window.
Millis key_is_held_for(const Job& job, WallTime now);
// Whether the job can be a duplicate of `holder`. After its window, that must be an unfinished job.
bool can_repeat(const Job& job, const UniqueKeys::Holder& holder, WallTime now);

class JobFinisher final {
 public:
  JobFinisher(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, JobFetcher& fetcher,
              WaitingJobs& waiting, ConsumerNodes& nodes, JobNotifier& notifier, Finished finished)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        fetcher_(fetcher),
        waiting_(waiting),
        nodes_(nodes),
        notifier_(notifier),
        finished_(std::move(finished)) {}

  struct Counts {
    std::uint64_t succeeded = 0, unsuccessful = 0, failed = 0;
  };

  // `callback` sees each permanent failure before the journal does. Jobs that the callback adds
  // are therefore stored together with the failure.
  void before_failure(Finished callback) { before_failure_ = std::move(callback); }

  // For a job whose dispatch has ended. cancel() is for the owner's own reasons.
  void finish(Turn& turn, const JobPtr& job, JobState state);
  void cancel(Turn& turn, const JobPtr& job, JobState state, std::string why);
  // For a waiting job.
  void cancel_waiting(Turn& turn, const JobPtr& job, JobState state, std::string why);
  void expire(Turn& turn, const JobPtr& job) {
    cancel_waiting(turn, job, JobState::kExpired, why_ended(JobState::kExpired));
  }
  // Drops a waiting job of a cluster queue if another job has taken its unique key. Call this just
  // before the job starts or leaves, so that it does not matter where the job lost the key.
  bool drop_if_key_lost(Turn& turn, const JobPtr& job);
  // Returns whether a stop of its workflow covers the job, and then sets the job's `ends_as`.
  bool mark_if_stopped(const Now& now, Job& job);
  bool end_if_stopped(Turn& turn, const JobPtr& job);  // The same, and finishes a waiting job.
  // Whether a stopped parent goes on waiting, so that no ordering key is released while parts run.
  bool outlasts_parts(const Job& job) const;
  void report(Turn& turn, const Job& job);  // For a job that is in its final state.

  const Counts& counts() const { return counts_; }
  FailedKeys& failed_keys() { return failed_keys_; }

 private:
  void count(const Now& now, Lane& lane, JobState state);

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  ConsumerNodes& nodes_;
  JobNotifier& notifier_;
  const Finished finished_;
  Finished before_failure_ = [](Turn&, const Job&) {};
  Counts counts_;
  FailedKeys failed_keys_{storage_, queues_, fetcher_, waiting_.outgoing()};
};

}  // namespace headrace::job
