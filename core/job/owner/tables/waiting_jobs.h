// WaitingJobs: the unfinished jobs that are not active. Such a job is in its lane, in JobTimers, in
// ReroutedJobs or in OutgoingJobs. An outgoing job is frozen, so it does not count as waiting.
// A parent that waits for its parts is only counted here, and the WorkflowTable has it.
#pragma once

#include "core/job/owner/owner_options.h"
#include "core/job/owner/tables/active_jobs.h"
#include "core/job/owner/tables/job_timers.h"
#include "core/job/owner/tables/outgoing_jobs.h"
#include "core/job/owner/tables/rerouted_jobs.h"

namespace headrace::job {

class WaitingJobs final {
 public:
  WaitingJobs(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, ActiveJobs& active,
              const OwnerOptions& options)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        cache_(queues, storage.memory_jobs(), options.bytes_at_hand,
               [&dispatcher] { dispatcher.resume(); }),
        timers_(storage, queues, cache_, options.timers),
        rerouted_(queues, dispatcher) {}

  ReadAhead& cache() { return cache_; }
  const ReadAhead& cache() const { return cache_; }
  JobTimers& timers() { return timers_; }
  const JobTimers& timers() const { return timers_; }
  ReroutedJobs& rerouted() { return rerouted_; }
  const ReroutedJobs& rerouted() const { return rerouted_; }
  OutgoingJobs& outgoing() { return outgoing_; }

  bool contains(const Standing& job) const {
    return !is_terminal(job.state) && !active_.contains(job.number) &&
           !outgoing_.contains(job.number);
  }
  bool is_delayed(const Now& now, const Standing& job) const {
    return job.delayed(now.wall, storage_.time(now));
  }
  bool is_ready(const Now& now, const Standing& job) const {
    return contains(job) && !is_delayed(now, job);
  }

  // Adds a job that `lane` has admitted.
  void add(const Now& now, const Job& job, Lane& lane) {
    if (job.holds_key()) queues_.hold_key(lane);
    if (job.waits()) return Queues::add_parent(lane);
    if (job.due) return timers_.delay(now, job, job.stored());
    if (job.extended && job.extended->ahead) return queues_.push_ahead(lane, place_ahead(job));
    timers_.enqueue(now, job, lane);
  }
  // Adds a job for a pause between two runs. The caller must write the job.
  void add_paused(const Now& now, Job& job, Millis pause) {
    job.due = now.wall + pause;
    job.stamp = storage_.time(now) + pause;
    queues_.pause(queues_.lane(job.lane));
    timers_.delay(now, job, job.stored());
  }
  // Afterwards call Dispatcher::resume(), because a ready set may be waiting for this job's read.
  void remove(const Standing& job) {
    if (job.holds_key()) queues_.release_key(queues_.lane(job.lane));
    if (job.waits()) return Queues::remove_parent(queues_.lane(job.lane));
    cache_.forget(job.number);
    rerouted_.return_to_lane(job.number);
    if (!timers_.cancel(job)) queues_.remove(queues_.lane(job.lane), job.number);
  }
  // The job no longer awaits its root, and has been written.
  void on_accepted(Turn& turn, std::uint64_t number) {
    cache_.forget(number);
    cache_.wait_for_commits();
    timers_.release(turn, number);
    dispatcher_.resume();
  }

  void invariants() const;

 private:
  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  ReadAhead cache_;
  JobTimers timers_;
  ReroutedJobs rerouted_;
  OutgoingJobs outgoing_;
};

}  // namespace headrace::job
