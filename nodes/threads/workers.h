// Workers: the pool of threads (hr-work-N) that run user code. No lock is held while a task runs.
//
// Owned by the runtime. Any thread may call push() and reserve(). Only one thread at a time may
// call close(), and not from a task. Tasks start in order, as many at once as threads are reserved,
// and must not throw. A batch costs one lock, and only sleeping threads are woken.
//
// Overflow workers ("stand-ins") keep a slow task from delaying others. When tasks have waited for
// one to two times kLong, each thread that spent that time in one task gets an overflow worker
// until that task ends. The thread hr-watch does this. It starts when a task first has to wait.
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
  static constexpr Millis kLong{20};  // Long enough for several batches of quick callbacks.

  // Threads are numbered from hr-work-`first`. `stand_ins` limits the overflow workers. Tasks run
  // with the mask `signals`. After OwnLoop::take(), `own_loop` runs the tasks instead.
  explicit Workers(unsigned first, std::size_t stand_ins = 0, const SignalMask& signals = {},
                   OwnLoop* own_loop = nullptr)
      : stand_ins_(stand_ins), signals_(signals), own_loop_(own_loop), next_name_(first) {}
  ~Workers() { close(); }
  Workers(const Workers&) = delete;
  Workers& operator=(const Workers&) = delete;

  // Reserves threads until the last copy is destroyed. May outlive the Workers.
  using Reservation = std::shared_ptr<const void>;
  // Starts as many threads as all reservations together need. No thread ends before close().
  // Returns kFull if a thread cannot be created.
  Result<Reservation> reserve(std::size_t threads);
  // Moves the tasks out of `tasks`. After close(), tasks are dropped.
  void push(std::vector<Task>& tasks);
  void push(Task task, const void* owner = nullptr);  // See OwnLoop::run_tasks_of().
  // Runs the task on the calling thread of the node, which counts as a worker meanwhile.
  void run_here(const Task& task) const;
  // Drops the waiting tasks, and waits for the running ones. If it returns false, call it again.
  bool close(MonoTime until = kNever);

  // Whether the calling thread belongs to this pool.
  bool on_worker() const;
  // Whether a task on the calling thread has called exit(), which now destroys the static objects.
  static bool is_exiting_in_task();
  // Whether the program runs the tasks.
  bool by_program() const { return own_loop_ != nullptr && own_loop_->taken(); }

 private:
  struct Turn {  // One thread's execution of one task.
    bool seen = false;
    bool replaced = false;
  };

  void run_as(const Task& task) const;
  void run_in_program(Task& task);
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
  std::size_t replaced_ HEADRACE_GUARDED_BY(mutex_) = 0;  // The turns with an overflow worker.
  std::size_t in_program_ HEADRACE_GUARDED_BY(mutex_) =
      0;  // The tasks that the program is running.
  std::size_t idle_ HEADRACE_GUARDED_BY(mutex_) = 0;
  const std::shared_ptr<std::atomic<std::size_t>> reserved_ =
      std::make_shared<std::atomic<std::size_t>>(0);
  unsigned next_name_ HEADRACE_GUARDED_BY(mutex_);
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
};

}  // namespace headrace::runtime
