// JobControl: inspects and changes jobs. Get one from Node::jobs() or Client::jobs(). See
// docs/reference/jobs.md. Python and `headrace job` use other names for some of these functions:
// for example, search() is find() in Python and `headrace job list` on the command line.
//
// A function that takes an ID reaches the job at whichever owner node has it. It fails with
// kNotFound if there is no such job, or with kUnreachable if an offline owner may have the job. A
// function that takes a filter covers this node's owner, or all owners with JobFilter::everywhere.
// Owners that are offline or do not answer are then listed in the result's `away`. That is an error
// only if no owner answers.
//
// The rules for threads and errors in headrace/node.h apply. Every function blocks. `timeout`
// applies to each answer from a node, and one call may need many answers. A change is on disk when
// the call returns. After kOutcomeUnknown, you can safely repeat stop(), retry() and change().
#pragma once

#include <memory>

#include "headrace/job.h"
#include "headrace/part_reader.h"

namespace headrace {

class CallTarget;

class JobControl {
 public:
  explicit JobControl(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}

  // Returns the job's payload. Also fails with kNotFound if the payload was deleted when the job
  // succeeded.
  Result<Bytes> payload(JobId id, Millis timeout = Millis{30000}) const;

  // Returns a reader for the outcomes that a parent in a workflow has so far. kInvalid: the job has
  // no parts.
  Result<PartReader> part_reader(JobId id, Millis timeout = Millis{30000}) const;

  // Returns the newest copy that retries have made of the job, or else the job itself.
  Result<JobInfo> latest(JobId id, Millis timeout = Millis{30000}) const;
  // Counts the jobs of the whole workflow that the job belongs to, or else the job alone. Jobs that
  // were retried or have left the history do not count. The role `client` may call this function.
  Result<WorkflowCounts> workflow_counts(JobId id, Millis timeout = Millis{30000}) const;

  // Returns one page of matching jobs, in the order in which they were added. For the next page,
  // copy JobPage::cursor to JobFilter::after. The pages of one search list no job twice, and miss
  // no job that matches for the whole time.
  Result<JobPage> search(const JobFilter& filter, Millis timeout = Millis{30000}) const;
  // Counts the matching jobs, regardless of JobFilter::limit.
  Result<JobTally> count(const JobFilter& filter, Millis timeout = Millis{30000}) const;

  // Stops a job. A waiting job becomes STOPPED at once. A running job is asked to stop, and becomes
  // STOPPED when its handler returns. Returns false if the job had finished in another state.
  // Stopping or removing the root of a workflow also stops the workflow's other jobs. If the root
  // was retried, its latest copy is stopped. kUnreachable can then mean that an owner has not
  // confirmed the stop, which stays in force.
  Result<bool> stop(JobId id, Millis timeout = Millis{30000});
  // A job is not stopped if its kill is requested, but is not possible.
  // - kInvalid: the job's worker cannot kill its work (see ConsumerOptions::kills_work).
  // - kUnreachable: the worker is offline.
  // A workflow's other jobs are stopped in any case. kOutcomeUnknown: one of them cannot be killed.
  Result<bool> stop(JobId id, const StopOptions& options, Millis timeout);

  // Deletes a finished job from the history. An unfinished job is stopped as by stop(), but becomes
  // DROPPED.
  Result<void> remove(JobId id, Millis timeout = Millis{30000});

  // Adds a copy of a finished job and returns the copy's ID. A job is retried at most once, so a
  // second call returns the same ID. kInvalid: the job has not finished, its payload has been
  // deleted, or another job holds its deduplication key. For a parent in a workflow, the
  // unsuccessful jobs below it are retried too, or else nothing is. A root's ID stands for its latest
  // copy, which is retried in turn if it has finished without success.
  Result<JobId> retry(JobId id, Millis timeout = Millis{30000});

  // These apply stop(), remove() or retry() to all matching jobs that exist when the call starts,
  // regardless of JobFilter::limit. If the filter has no state, retry_all() selects GIVEN_UP jobs,
  // or with JobFilter::failed all jobs that failed. It skips the jobs that were already retried.
  // A selected parent ends before its parts, so it never runs or fails because of the same call.
  // If jobs keep moving between owners for the whole `timeout`, the error says that some may be missed.
  Result<JobTally> stop_all(const JobFilter& filter, Millis timeout = Millis{30000});
  Result<JobTally> stop_all(const JobFilter& filter, const StopOptions& options, Millis timeout);
  Result<JobTally> remove_all(const JobFilter& filter, Millis timeout = Millis{30000});
  Result<JobTally> retry_all(const JobFilter& filter, Millis timeout = Millis{30000});

  // Changes a job that is QUEUED or DELAYED, and returns false for any other job. A parent that
  // waits for its parts ignores `run_now`, so the result is false unless it gets a priority.
  Result<bool> change(JobId id, const JobChange& change, Millis timeout = Millis{30000});
  // The same for all matching jobs. If the filter has no state, a change without a priority selects
  // only DELAYED jobs. Jobs that are still on their way to another owner after `timeout` count as
  // refused.
  Result<JobTally> change_all(const JobFilter& filter, const JobChange& change,
                              Millis timeout = Millis{30000});

 protected:
  std::shared_ptr<CallTarget> lock_target() const { return target_.lock(); }

 private:
  std::weak_ptr<CallTarget> target_;
};

}  // namespace headrace
