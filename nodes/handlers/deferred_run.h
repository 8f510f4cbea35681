// DeferredRun gives an event loop non-blocking forms of a handler's waits. It lends the run's slot
// during a wait for another job, and reports when a checkpoint is stored.
//
// Any thread may call it, and only keep() blocks. It may outlive the node. After the run has ended, the
// calls have no effect.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/job.h"

namespace headrace::runtime {

struct RunningJobState;

// What the owner node has answered so far.
struct OwnerReplies {
  // The latest checkpoint is stored when `confirmed` has reached `checkpoint`.
  std::uint64_t checkpoint = 0;
  std::uint64_t confirmed = 0;
  bool over = false;     // The attempt no longer counts.
  JobId refused_wait{};  // The last awaited job that is ordered after this run's job.
};

// The error of a handler that waits for a job which is ordered after its own.
Error wait_refused(const JobId& awaited);

std::string_view name_of(StopReason reason);  // "closing", "soft_time_limit" and so on.

class DeferredRun final {
 public:
  DeferredRun();  // Refers to the run of the calling thread's handler.

  // Calls `watcher` whenever the stop reason or news() may have changed. The node's loop may be the
  // caller, so `watcher` must not block, run user code or use this object.
  void watch(std::function<void()> watcher) const;
  OwnerReplies news() const;
  // Like RunningJob::keep(), but stores several values together, and waits until `deadline`.
  Result<void> keep(const ParamSet& values, MonoTime deadline) const;
  Result<void> check_keep(const ParamSet& values) const;  // kInvalid: keep() would refuse them.
  // For a remote consumer: the worker has the job, so a time limit now costs an attempt.
  void confirm_start() const;

  // Tells the owner node which job the run waits for, and lets another job use the run's slot. Call
  // it again if the awaited job changes. kFull: too many handlers wait, so the run keeps its slot.
  Result<void> begin_wait(const JobId& awaited) const;
  // Takes the slot back at once. No new job starts while the consumer exceeds its slots.
  void end_wait() const;
  // Whether `job` may be waiting for the slot that this run keeps.
  bool blocks(const JobInfo& job) const;

 private:
  std::shared_ptr<RunningJobState> state_;
};

}  // namespace headrace::runtime
