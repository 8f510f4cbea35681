// Workers: hr-work-N, the threads that run user code. No lock is held while a task runs.
//
// Owned by the runtime. push() and reserve() from any thread; close() by one at a time, not from a
// task. Tasks start in order, as many at once as threads are reserved; they must not throw. A batch
// costs one lock, and only threads that sleep are woken.
//
// With stand-ins a task that takes long holds up no others: when some have waited for kLong to twice
// that, each thread that was at one task for all that time gets a further one beside it, until it is
// through. hr-watch sees to that; it starts when tasks first find no thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "headrace/error.h"
#include "headrace/time.h"
#include "nodes/threads/own_loop.h"
#include "nodes/threads/signal_mask.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

class Workers final {
 public:
  using Task = std::function<void()>;
  static constexpr Millis kLong{20};  // some turns of quick callbacks

  // Threads are named from hr-work-`first` on. `stand_ins`: at most so many at a time. Tasks run with
  // that signal mask. `own_loop`: runs them once the program has taken it.
  explicit Workers(unsigned first, std::size_t stand_ins = 0, const SignalMask& signals = {},
                   OwnLoop* own_loop = nullptr)
      : stand_ins_(stand_ins), signals_(signals), own_loop_(own_loop), next_name_(first) {}
  ~Workers() { close(); }
  Workers(const Workers&) = delete;
  Workers& operator=(const Workers&) = delete;

  // A number of threads for as long as somebody has it. May outlive the Workers.
  using Reservation = std::shared_ptr<const void>;
  // Starts threads where those there are do not suffice for all that is reserved; none ends before
  // close(). kFull if the system gives no more.
  Result<Reservation> reserve(std::size_t threads);
  // Takes the tasks out of `tasks`. Dropped after close().
  void push(std::vector<Task>& tasks);
  void push(Task task);
  // Runs it on the calling thread of the node, which passes for a worker meanwhile.
  void run_here(const Task& task) const;
  // Drops what has not started and waits for what runs. False if that took longer: call it again.
  bool close(MonoTime until = kNever);

  // Whether the calling thread is one of these.
  bool on_worker() const;
  // Whether the program runs the tasks.
  bool by_program() const { return own_loop_ != nullptr && own_loop_->taken(); }

 private:
  struct Turn {  // of a thread at a task
    bool seen = false;
    bool replaced = false;
  };

  void run_as(const Task& task) const;
  void run();
  void watch();
  void call_watch() HEADRACE_REQUIRES(mutex_);
  void replace(Turn& turn) HEADRACE_REQUIRES(mutex_);
  Result<void> start_missing() HEADRACE_REQUIRES(mutex_);
  bool full() const HEADRACE_REQUIRES(mutex_);
  bool crowded() const HEADRACE_REQUIRES(mutex_) { return !tasks_.empty() && full(); }
  void wake(std::size_t tasks, std::size_t idle);

  const std::size_t stand_ins_;
  const SignalMask signals_;
  OwnLoop* const own_loop_;
  transport::Mutex mutex_;
  std::condition_variable work_, watched_, left_;
  std::deque<Task> tasks_ HEADRACE_GUARDED_BY(mutex_);
  std::vector<std::thread> threads_ HEADRACE_GUARDED_BY(mutex_);
  std::thread watcher_ HEADRACE_GUARDED_BY(mutex_);
  bool watches_ HEADRACE_GUARDED_BY(mutex_) = false;
  std::vector<Turn*> turns_ HEADRACE_GUARDED_BY(mutex_);
  std::size_t replaced_ HEADRACE_GUARDED_BY(mutex_) = 0;  // of these
  std::size_t idle_ HEADRACE_GUARDED_BY(mutex_) = 0;
  const std::shared_ptr<std::atomic<std::size_t>> reserved_ =
      std::make_shared<std::atomic<std::size_t>>(0);
  unsigned next_name_ HEADRACE_GUARDED_BY(mutex_);
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
};

}  // namespace headrace::runtime
