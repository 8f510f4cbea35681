// Slots: the runs that one consumer was handed, and the workers that run them, at most `parallel`
// at once and in the order that job::HandedRuns gives.
//
// A worker that has begun goes on from run to run while there are any. The ends of quick runs are
// reported without waking the loop, until a millisecond has passed or nothing is left to run: the
// loop then gets them together, and its mail goes out in one frame. An end that waits behind a long
// run is found at the loop's next period.
//
// A handler that waits for another job lends its slot (HandlerWait): that job may need it. Before it
// goes on it has a slot again, so never more than `parallel` run, apart from handlers that are past
// their time limit. The loop decides which run begins in a lent slot.
//
// A run that its handler puts off keeps its slot, and no thread. It lends its slot through
// DeferredRun. With `one_thread`, a single worker begins the runs of all slots.
//
// add() and withdraw() by the loop; end(), running() and wait_idle() by any thread; the rest runs on
// workers. Shared by the consumer's entry and handle, and by the workers that run it.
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

// Of slots, by handlers that wait.
struct Lending {
  NodeId node{};      // this one
  unsigned most = 0;  // slots at a time
  // On a worker: that run waits for another job, or does so no longer.
  std::function<void(const RunningJobState&, bool waiting)> report{};
  // Likewise: which job the run waits for, whether or not it could lend its slot. Zero: none.
  std::function<void(const RunningJobState&, const JobId& awaited)> awaits{};
};

class Slots final : public std::enable_shared_from_this<Slots> {
 public:
  // On a worker. Not `urgent`: the loop need not wake for it.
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
  // What has not begun: it will not.
  std::deque<std::shared_ptr<RunningJobState>> withdraw();

  // No handler begins any more, and those that run are told to stop.
  void interrupt();
  // Likewise, and none waits for a slot.
  void end();
  // Then: runs that were put off are handed back. Returns their names, as running() does.
  std::vector<std::string> abandon();
  Millis grace() const;  // that those which keep an order are to have in between
  // Until no handler runs; at once if one of them waits for the caller (see waits.h). False if `until`
  // came first.
  bool wait_idle(MonoTime until);
  // The jobs whose handlers run, for people.
  std::vector<std::string> running() const;

 private:
  friend class HandlerWait;
  friend class DeferredRun;

  using Run = std::shared_ptr<RunningJobState>;
  void start_work(std::size_t slots);
  void work_in_turn();
  void work();
  std::optional<JobEnd> put_off(const Run& run);
  void resume(const Run& run, JobEnd end);
  void report(RunningJobState& run, JobEnd end, MonoTime now, bool urgent);
  Run next(const Run& done, MonoTime now, bool& last);
  void remove(const Run& ended) HEADRACE_REQUIRES(mutex_);
  Result<void> lend(const RunningJobState& run);
  bool has_slot_free() const HEADRACE_REQUIRES(mutex_);
  void take_back(const RunningJobState& run);
  void take_back_now(RunningJobState& run);  // even if that exceeds `parallel`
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
  // Those that wait for others included.
  std::vector<std::shared_ptr<RunningJobState>> running_ HEADRACE_GUARDED_BY(mutex_);
  // Workers inside work(), without those whose handlers wait; and runs that are put off.
  unsigned working_ HEADRACE_GUARDED_BY(mutex_) = 0;
  unsigned lent_ HEADRACE_GUARDED_BY(mutex_) = 0;       // by those
  unsigned returning_ HEADRACE_GUARDED_BY(mutex_) = 0;  // of which so many want a slot again
  std::atomic<bool> interrupted_{false}, ended_{false}, abandoned_{false};
};

// The wait of a handler for another job, on the handler's thread. On other threads it is nothing.
class HandlerWait final {
 public:
  HandlerWait() = default;
  ~HandlerWait();  // waits for a slot, if one was lent
  HandlerWait(const HandlerWait&) = delete;
  HandlerWait& operator=(const HandlerWait&) = delete;

  bool possible() const;  // a handler runs here, and has not lent its slot
  // The run whose handler the calling thread is in; null on other threads.
  static std::shared_ptr<RunningJobState> run();
  // Has the run's owner told which job it waits for, until this ends.
  void announce(const JobId& awaited);
  // kFull: so many handlers of the consumer wait already, or there is no thread for another one.
  Result<void> begin();
  // kClosed: the handler's consumer is interrupted. If the handler then fails, its job is requeued.
  static Result<void> check_interrupt();
  // Whether the job may wait for the very slot that this handler keeps.
  static bool blocks(const JobInfo& job);

 private:
  Workers::Reservation thread_;  // of the run that has the slot
  bool begun_ = false, announced_ = false;
};

}  // namespace headrace::runtime
