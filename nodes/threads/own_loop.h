// OwnLoop: queues callbacks for a program that runs them from its own event loop (epoll, asio, Qt)
// instead of on the node's threads.
//
// Call take() once, before the first task. Any thread may call push(), and one or several threads
// of the program call run(). The descriptor is readable while tasks wait.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>

#include "transport/system/mutex.h"
#include "transport/system/waker.h"

namespace headrace::runtime {

class OwnLoop final {
 public:
  using Task = std::function<void()>;

  // From now on the program runs the callbacks. Returns the descriptor to watch.
  int take();
  bool taken() const { return taken_.load(std::memory_order_acquire); }
  void push(Task task, const void* owner = nullptr);
  // Runs the waiting tasks in order, but not those added meanwhile. Returns false if none waited.
  bool run();
  // Inside a task: makes the descriptor unreadable until the next push() or the end of the task.
  void postpone();
  // Runs only the waiting tasks of `owner`. Does nothing inside one of those tasks.
  void run_tasks_of(const void* owner);
  // Calls `wait`, which may wait for tasks. After take(), `wait` runs on a temporary thread, and
  // the calling thread runs the tasks until `wait` has returned and no task is left.
  void run_during(const Task& wait);

 private:
  struct Entry {
    Task task;
    const void* owner = nullptr;
  };

  bool run_next(const void* owner);

  transport::Waker waker_;
  std::atomic<bool> taken_{false}, is_postponed_{false};
  transport::Mutex mutex_;
  std::condition_variable pushed_;
  std::deque<Entry> tasks_ HEADRACE_GUARDED_BY(mutex_);
};

}  // namespace headrace::runtime
