// Finds the job whose failed attempts hold up a wait for a tag or a workflow, so that the wait can
// name that job's error. Any thread. The functions block, and take an error for "no such job".
#pragma once

#include <optional>

#include "headrace/job.h"
#include "nodes/control/fan_out.h"

namespace headrace::control {

// Returns an unfinished job with a failed attempt, from all owners. `filter` has a tag.
std::optional<JobInfo> find_failing_job(const std::weak_ptr<CallTarget>& target, JobFilter filter,
                                        bool without_tenant = false);
// The same among the jobs of a workflow, also for a limited credential. Empty at once unless `job` waits for its parts.
std::optional<JobInfo> find_failing_part(const std::weak_ptr<CallTarget>& target,
                                         const JobInfo& job);

// Like timeout_of_wait(), but also names a failing part. A short wait is usually a poll, and causes
// no search.
Error timeout_after(Millis waited, const std::weak_ptr<CallTarget>& target, const JobInfo& job);

// Logs that a wait is held up by `job`, which has a failed attempt. A node or a client logs only a
// few such warnings in a minute. Does not block.
void warn_of_failure(CallTarget& target, const JobInfo& job);

// A wait without a timeout would hide the errors of a job that is being retried, so it logs the
// first one. One thread.
class FailureWatch final {
 public:
  FailureWatch(std::weak_ptr<CallTarget> target, bool has_timeout);

  MonoTime look_at() const { return look_at_; }  // kNever if there is nothing more to do.
  // Call this from look_at() on, with the present state of the awaited job.
  void look(const Result<JobInfo>& job);

 private:
  const std::weak_ptr<CallTarget> target_;
  const MonoTime began_;
  MonoTime look_at_;
};

}  // namespace headrace::control
