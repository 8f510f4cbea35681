// Slots: the concurrency slots of one consumer. It queues the consumer's runs, and executes at most
// `parallel` at once on worker threads, in the order that job::HandedRuns gives.
//
// A worker executes runs until none is left. It reports the results of quick runs without waking
// the loop, until a millisecond has passed or nothing is left to run. The loop then sends them in
// one frame. If a long run follows, the loop finds the waiting results at its next periodic check.
//
// A handler that waits for another job lends its slot (see HandlerWait), because that job may need
// the slot. The handler regains a slot before it continues, so at most `parallel` handlers run,
// apart from those past their time limit. The loop decides which run begins in a lent slot.
//
// A deferred run keeps its slot, but no thread. It lends its slot through DeferredRun or
// DeferredWait. With `one_thread`, a single worker begins the runs of all slots.
//
// The loop calls add() and withdraw(), and any thread may call end(), running() and wait_idle().
// The rest runs on workers. The consumer's entry, its handle and the workers share this object.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/job/consumer/handed_runs.h"
#include "headrace/error.h"
#include "headrace/time.h"
#include "nodes/handlers/consumer_entry.h"
#include "nodes/threads/workers.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

// How waiting handlers lend their slots.
struct Lending {
  NodeId node{};      // This node.
  unsigned most = 0;  // The most slots that may be lent at a time.
  // Called on a worker when the run starts or stops waiting for another job.
  std::function<void(const RunningJobState&, bool waiting)> report{};
  // Called on a worker with the awaited job, or zero for none, even if the slot could not be lent.
  std::function<void(const RunningJobState&, const JobId& awaited)> awaits{};
};

class Slots final : public std::enable_shared_from_this<Slots> {
 public:
  // Called on a worker. Unless `urgent` is set, the loop need not wake up.
  using Report = std::function<void(JobEnded, bool urgent)>;
  Slots(Workers& workers, Report report, unsigned parallel, Lending lending = {},
        bool one_thread = false)
      : workers_(workers),
        report_(std::move(report)),
        parallel_(parallel),
        lending_(std::move(lending)),
        one_thread_(one_thread) {}

  // Takes the runs out of `runs`.
  void add(std::vector<std::shared_ptr<RunningJobState>>& runs);
  // Removes and returns the runs that have not begun.
  std::deque<std::shared_ptr<RunningJobState>> withdraw();

  // Starts no more handlers. Any thread may call it.
  void stop_starting() { starts_ = false; }
  // Starts no more handlers, and asks the running handlers to stop.
  void interrupt();
  // Like interrupt(). In addition, handlers stop waiting for a slot.
  void end();
  // Call this after end(). Requeues the deferred runs, and returns their names as running() does.
  std::vector<std::string> abandon();
  // How long the running ordered jobs get to stop, between end() and abandon().
  Millis grace() const;
  // Waits until no handler runs, or returns false at `until`. Returns at once if a handler waits
  // for the caller (see waits.h).
  bool wait_idle(MonoTime until);
  // Descriptions of the running jobs, for log messages.
  std::vector<std::string> running() const;

 private:
  friend class HandlerWait;
  friend class DeferredRun;
  friend class DeferredWait;

  using Run = std::shared_ptr<RunningJobState>;
  void start_work(std::size_t slots);
  void work_in_turn();
  void work();
  std::optional<JobEnd> put_off(const Run& run);
  bool is_urgent(MonoTime now);
  void resume(const Run& run, JobEnd end);
  void report(RunningJobState& run, JobEnd end, MonoTime now, bool urgent);
  Run next(const Run& done, MonoTime now, bool& last);
  void remove(const Run& ended) HEADRACE_REQUIRES(mutex_);
  Result<void> lend(const RunningJobState& run);
  // For a deferred run, inside RunUpdates::while_open(). A zero `awaited` takes the slot back.
  Result<void> wait_deferred(RunningJobState& run, const JobId& awaited);
  bool has_slot_free() const HEADRACE_REQUIRES(mutex_);
  void take_back(const RunningJobState& run);
  void take_back_now(RunningJobState& run);  // May exceed `parallel`.
  bool runs(const JobId& job) const;
  bool blocks(const RunningJobState& run, const JobInfo& job) const;

  Workers& workers_;
  const Report report_;
  const unsigned parallel_;
  const Lending lending_;
  const bool one_thread_;
  std::atomic<std::size_t> due_{0};  // With one thread: the calls of work() that have not returned.
  mutable transport::Mutex mutex_;
  std::condition_variable changed_;
  job::HandedRuns<Run> waiting_ HEADRACE_GUARDED_BY(mutex_);
  // Includes the runs that wait for other jobs.
  std::vector<std::shared_ptr<RunningJobState>> running_ HEADRACE_GUARDED_BY(mutex_);
  // The slots in use: workers inside work() and deferred runs, except those that have lent a slot.
  unsigned working_ HEADRACE_GUARDED_BY(mutex_) = 0;
  unsigned lent_ HEADRACE_GUARDED_BY(mutex_) = 0;           // The lent slots.
  unsigned returning_ HEADRACE_GUARDED_BY(mutex_) = 0;      // The lenders that wait for a slot.
  MonoTime resume_reported_ HEADRACE_GUARDED_BY(mutex_){};  // When resume() last woke the loop.
  std::atomic<bool> starts_{true}, interrupted_{false}, ended_{false}, abandoned_{false};
};

// A handler's wait for another job, on the handler's thread. Other threads have no slot to lend.
class HandlerWait final {
 public:
  HandlerWait() = default;
  ~HandlerWait();  // Waits for a slot, if one was lent.
  HandlerWait(const HandlerWait&) = delete;
  HandlerWait& operator=(const HandlerWait&) = delete;

  bool possible() const;  // Whether a handler runs on this thread and has not lent its slot.
  // The run of the calling thread's handler, or null on other threads.
  static std::shared_ptr<RunningJobState> run();
  // Reports the awaited job to the run's owner node, until this object is destroyed.
  void announce(const JobId& awaited);
  // Lends the slot. kFull: too many handlers of the consumer wait, or no thread is available.
  Result<void> begin();
  // kClosed: the handler's consumer is interrupted. If the handler then fails, its job is requeued.
  static Result<void> check_interrupt();
  // Whether `job` may be waiting for the slot that this handler holds.
  static bool blocks(const JobInfo& job);

 private:
  Workers::Reservation thread_;  // For the run that borrows the slot.
  bool begun_ = false, announced_ = false;
};

}  // namespace headrace::runtime
