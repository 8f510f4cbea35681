// RunUpdates: passes a running handler's progress, log lines, checkpoints and outputs to the loop.
// It also holds the result of a deferred run, which finishes after its handler has returned.
//
// Created for each run that needs one. Any thread. The program may keep the object after the node
// has gone, because a closed RunUpdates touches nothing else.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <vector>

#include "core/job/consumer/job_intake.h"
#include "headrace/jobs.h"
#include "headrace/workflow.h"
#include "nodes/handlers/deferred_run.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

class RunUpdates final {
 public:
  // `call_loop` asks the loop to call take_notes().
  RunUpdates(std::shared_ptr<const job::HeldJob> job, MonoTime began,
             std::function<void()> call_loop);

  // RunningJob describes these methods.
  void progress(std::uint64_t done, std::uint64_t total);
  void log(std::string_view line);
  // Adds `values` to `all`, and returns the encoded checkpoint. kInvalid: it is too large.
  static Result<Bytes> merge_kept(ParamSet& all, const ParamSet& values);
  Result<void> keep(const ParamSet& values, MonoTime deadline);
  ParamSet kept();
  Result<JobId> add(JobSpec spec);
  Result<std::vector<JobId>> add_many(std::vector<JobSpec> specs);
  Result<JobId> add_workflow(Workflow workflow);
  Result<EventId> publish(const DurableEvent& event);
  // `items` are encoded, and hold this many jobs and events.
  Result<void> add_outputs(BytesView items, std::size_t count);

  // For the loop. take_notes() also returns a serial number, and noted() confirms that number.
  std::pair<job::Notes, std::uint64_t> take_notes();
  void noted(std::uint64_t serial);
  void disown();  // The owner node accepts no more updates.
  void refuse_wait(const JobId& awaited);

  // `watcher` is called now, and whenever the stop reason or news() may have changed, until the run
  // ends. It runs on any thread and under this object's lock, so it must not block or call back.
  using Watchers = std::vector<std::function<void()>>;
  void watch(std::function<void()> watcher);
  void tell_watchers();
  // Watchers may hold the run. Destroy them when the run has ended, with no lock held.
  Watchers take_watchers();
  OwnerReplies news();
  // Calls `action` unless the run has ended. The run cannot end meanwhile.
  void while_open(const std::function<void()>& action);

  void defer();
  void finish(JobEnd end);  // Only the first call counts.
  // Call this when the handler has returned later(). Returns the result if there is one already.
  // Otherwise finish() calls `resume`.
  std::optional<JobEnd> await(std::function<void(JobEnd)> resume);
  // If await() is pending, calls `before` and then requeues the job. Returns when no `resume` runs.
  void abandon(const std::function<void()>& before);
  // Returns the encoded jobs and events that the handler has added and published.
  Bytes close();
  Bytes outputs();  // Returns a copy of those jobs and events, and leaves the run open.

 private:
  Result<void> usable() const HEADRACE_REQUIRES(mutex_);
  std::uint64_t changed() HEADRACE_REQUIRES(mutex_);
  void call_watchers() HEADRACE_REQUIRES(mutex_);

  const std::shared_ptr<const job::HeldJob> job_;
  transport::Mutex mutex_;
  std::condition_variable answered_;
  std::function<void()> call_loop_ HEADRACE_GUARDED_BY(mutex_);  // Empty after disown().
  job::Notes fresh_ HEADRACE_GUARDED_BY(mutex_);
  ParamSet kept_ HEADRACE_GUARDED_BY(mutex_);
  std::uint64_t serial_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::uint64_t taken_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::uint64_t noted_ HEADRACE_GUARDED_BY(mutex_) = 0;
  // The baseline for estimating the time left. A later attempt may begin at step 400.
  std::optional<std::pair<MonoTime, std::uint64_t>> first_step_ HEADRACE_GUARDED_BY(mutex_);
  Bytes outputs_ HEADRACE_GUARDED_BY(mutex_);
  std::size_t output_jobs_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::uint64_t kept_serial_ HEADRACE_GUARDED_BY(mutex_) = 0;  // of the latest checkpoint
  JobId refused_wait_ HEADRACE_GUARDED_BY(mutex_){};
  Watchers watchers_ HEADRACE_GUARDED_BY(mutex_);
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;

  transport::Mutex ending_;  // Locked before mutex_, and held while `resume_` runs.
  enum class Stage {
    kPlain,
    kDeferred,
    kFinished
  } stage_ HEADRACE_GUARDED_BY(ending_) = Stage::kPlain;
  std::optional<JobEnd> end_ HEADRACE_GUARDED_BY(ending_);
  std::function<void(JobEnd)> resume_ HEADRACE_GUARDED_BY(ending_);
};

}  // namespace headrace::runtime
