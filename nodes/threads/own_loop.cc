#include "nodes/threads/own_loop.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "nodes/threads/interrupt.h"
#include "nodes/threads/thread.h"
#include "transport/system/forks.h"

namespace headrace::runtime {

namespace {

thread_local const void* owner_of_running_task = nullptr;

}  // namespace

int OwnLoop::take() {
  taken_.store(true, std::memory_order_release);
  return waker_.fd();
}

void OwnLoop::push(Task task, const void* owner) {
  {
    const transport::MutexLock lock(mutex_);
    tasks_.push_back({std::move(task), owner});
  }
  pushed_.notify_all();
  waker_.wake();
}

// Tasks leave the queue one by one, so that a task which blocks hides none from other threads.
// Returns false if no task waited, or if the task has forked and has returned in the child.
bool OwnLoop::run_next(const void* owner) {
  Entry entry;
  {
    const transport::MutexLock lock(mutex_);
    const auto at =
        owner == nullptr ? tasks_.begin() : std::ranges::find(tasks_, owner, &Entry::owner);
    if (at == tasks_.end()) return false;
    entry = std::move(*at);
    tasks_.erase(at);
  }
  const auto process = transport::forks();
  const void* outer = std::exchange(owner_of_running_task, entry.owner);
  entry.task();
  owner_of_running_task = outer;
  if (transport::forks() != process) return false;
  if (is_postponed_.exchange(false)) waker_.wake();
  return true;
}

void OwnLoop::postpone() {
  waker_.clear();
  is_postponed_ = true;
}

bool OwnLoop::run() {
  waker_.clear();
  std::size_t due = 0;
  {
    const transport::MutexLock lock(mutex_);
    due = tasks_.size();
  }
  for (auto left = due; left > 0 && run_next(nullptr);) --left;
  return due > 0;
}

void OwnLoop::run_tasks_of(const void* owner) {
  while (owner != owner_of_running_task && run_next(owner)) continue;
}

void OwnLoop::run_during(const Task& wait) {
  if (!taken()) return wait();
  const auto process = transport::forks();
  std::atomic<bool> has_returned = false;
  auto thread = start_thread("hr-close", [&] {
    wait();
    has_returned = true;
    push([] {});
  });
  while (thread && !has_returned) {
    run();
    if (transport::forks() != process) ::_exit(0);  // The child lacks the temporary thread.
    transport::MutexLock lock(mutex_);
    wait_until(pushed_, lock.native(), kNever,
               [&]() HEADRACE_REQUIRES(mutex_) { return has_returned || !tasks_.empty(); });
  }
  thread ? thread->join() : wait();
  while (run()) continue;
}

}  // namespace headrace::runtime
