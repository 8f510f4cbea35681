#include "nodes/threads/own_loop.h"

#include <utility>

#include "transport/system/forks.h"

namespace headrace::runtime {

int OwnLoop::take() {
  taken_.store(true, std::memory_order_release);
  return waker_.fd();
}

void OwnLoop::push(Task task) {
  {
    const transport::MutexLock lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  waker_.wake();
}

bool OwnLoop::run() {
  waker_.clear();
  std::deque<Task> tasks;
  {
    const transport::MutexLock lock(mutex_);
    tasks.swap(tasks_);
  }
  const bool any = !tasks.empty();
  // A task may fork and return here in the child, where the remaining tasks must not run.
  const auto process = transport::forks();
  for (; !tasks.empty() && transport::forks() == process; tasks.pop_front()) tasks.front()();
  return any;
}

}  // namespace headrace::runtime
