// TaskThread: runs a host's blocking tasks in order, by default on the thread hr-replica. So a task
// that ends the set's node is done before a later task closes the node's store. Work that must not
// delay these tasks has its own TaskThread.
//
// The host's loop calls it. The thread starts with the first task.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::hosting {

class TaskThread final {
 public:
  explicit TaskThread(const char* thread_name = "hr-replica") : thread_name_(thread_name) {}
  ~TaskThread() { close(Millis{0}); }
  TaskThread(const TaskThread&) = delete;
  TaskThread& operator=(const TaskThread&) = delete;

  // A task must own all that it uses, because the thread may outlive the host.
  void add(std::function<void()> task);
  // Starts the thread if tasks wait for one. kFull: call again later.
  Result<void> start();
  // Waits for all tasks. After the timeout `patience`, detaches the thread and returns false.
  bool close(Millis patience);

 private:
  struct Queue {
    std::mutex mutex;
    std::condition_variable changed;
    std::deque<std::function<void()>> tasks;
    bool closing = false;
    bool ended = false;
  };
  static void run(Queue& queue);

  const char* const thread_name_;
  std::shared_ptr<Queue> queue_;
  std::thread thread_;
};

}  // namespace headrace::hosting
