// RunUpdates: what a handler leaves for the loop while it runs, and the end of a run that its handler has put off.
//
// One for each run that needs it; any thread. The program may hold it beyond the life of the node: once it is closed it
// touches nothing else.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <vector>

#include "core/job/consumer/job_intake.h"
#include "headrace/jobs.h"
#include "nodes/handlers/deferred_run.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

class RunUpdates final {
 public:
  // `call_loop`: is to come for take_notes().
  RunUpdates(std::shared_ptr<const job::HeldJob> job, MonoTime began,
             std::function<void()> call_loop);

  // As RunningJob's.
  void progress(std::uint64_t done, std::uint64_t total);
  void log(std::string_view line);
  Result<void> keep(std::string name, Value value, Millis timeout);
  ParamSet kept();
  Result<JobId> add(JobSpec spec);
  Result<std::vector<JobId>> add_many(std::vector<JobSpec> specs);
  Result<EventId> publish(const DurableEvent& event);

  // The loop's.
  std::pair<job::Notes, std::uint64_t> take_notes();
  void noted(std::uint64_t serial);
  void disown();  // its owner takes nothing more
  void refuse_wait(const JobId& awaited);

  // `watcher` is called now, and whenever the stop reason or news() may have changed, until the run
  // ends. It runs on any thread and under the desk's lock, so it must not block or use the desk.
  using Watchers = std::vector<std::function<void()>>;
  void watch(std::function<void()> watcher);
  void tell_watchers();
  // Watchers may hold the run. Destroy them when the run has ended, with no lock held.
  Watchers take_watchers();
  OwnerReplies news();
  // Calls `action` unless the run has ended. The run cannot end meanwhile.
  void while_open(const std::function<void()>& action);

  void defer();
  void finish(JobEnd end);  // the first counts
  // The handler has said "later". Nothing: `resume` is called when it is finished.
  std::optional<JobEnd> await(std::function<void(JobEnd)> resume);
  // One that is awaited is handed back. Returns when no `resume` is under way.
  // `before` is called first, if there is something to hand back.
  void abandon(const std::function<void()>& before);
  // What was added and published.
  Bytes close();

 private:
  Result<void> add_outputs(BytesView items, std::size_t count);
  Result<void> usable() const HEADRACE_REQUIRES(mutex_);
  std::uint64_t changed() HEADRACE_REQUIRES(mutex_);
  void call_watchers() HEADRACE_REQUIRES(mutex_);

  const std::shared_ptr<const job::HeldJob> job_;
  transport::Mutex mutex_;
  std::condition_variable answered_;
  std::function<void()> call_loop_ HEADRACE_GUARDED_BY(mutex_);  // empty: disowned
  job::Notes fresh_ HEADRACE_GUARDED_BY(mutex_);
  ParamSet kept_ HEADRACE_GUARDED_BY(mutex_);
  std::uint64_t serial_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::uint64_t taken_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::uint64_t noted_ HEADRACE_GUARDED_BY(mutex_) = 0;
  // From where the pace is measured: a later attempt may begin at step 400.
  std::optional<std::pair<MonoTime, std::uint64_t>> first_step_ HEADRACE_GUARDED_BY(mutex_);
  Bytes outputs_ HEADRACE_GUARDED_BY(mutex_);
  std::size_t output_jobs_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::uint64_t kept_serial_ HEADRACE_GUARDED_BY(mutex_) = 0;  // of the latest checkpoint
  JobId refused_wait_ HEADRACE_GUARDED_BY(mutex_){};
  Watchers watchers_ HEADRACE_GUARDED_BY(mutex_);
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;

  transport::Mutex ending_;  // taken before the other, and held through `resume_`
  enum class Stage {
    kPlain,
    kDeferred,
    kFinished
  } stage_ HEADRACE_GUARDED_BY(ending_) = Stage::kPlain;
  std::optional<JobEnd> end_ HEADRACE_GUARDED_BY(ending_);
  std::function<void(JobEnd)> resume_ HEADRACE_GUARDED_BY(ending_);
};

}  // namespace headrace::runtime
