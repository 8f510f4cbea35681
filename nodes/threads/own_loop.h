// OwnLoop: callbacks for a program that runs them itself, out of its own loop (epoll, asio, Qt),
// instead of the node's threads.
//
// take() once, before there is anything to call; push() by any thread; run() by the program, by one
// thread or by several. The descriptor is readable while tasks wait.
#pragma once

#include <atomic>
#include <deque>
#include <functional>

#include "transport/system/mutex.h"
#include "transport/system/waker.h"

namespace headrace::runtime {

class OwnLoop final {
 public:
  using Task = std::function<void()>;

  // From now on the program runs the callbacks. The descriptor to watch.
  int take();
  bool taken() const { return taken_.load(std::memory_order_acquire); }
  void push(Task task);
  // Runs what waits, in order, and not what comes meanwhile. False if there was nothing.
  bool run();

 private:
  transport::Waker waker_;
  std::atomic<bool> taken_{false};
  transport::Mutex mutex_;
  std::deque<Task> tasks_ HEADRACE_GUARDED_BY(mutex_);
};

}  // namespace headrace::runtime
