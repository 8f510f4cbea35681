#include "nodes/replica/task_thread.h"

#include <utility>

#include "nodes/threads/thread.h"

namespace headrace::hosting {

void TaskThread::add(std::function<void()> task) {
  if (!queue_) queue_ = std::make_shared<Queue>();
  const std::lock_guard lock(queue_->mutex);
  queue_->tasks.push_back(std::move(task));
  queue_->changed.notify_all();
}

Result<void> TaskThread::start() {
  if (!queue_ || thread_.joinable()) return {};
  auto thread = runtime::start_thread(thread_name_, [queue = queue_] { run(*queue); });
  if (!thread) return fail(thread.error());
  thread_ = std::move(*thread);
  return {};
}

bool TaskThread::close(Millis patience) {
  const auto queue = std::exchange(queue_, nullptr);
  if (!thread_.joinable()) return true;
  std::unique_lock lock(queue->mutex);
  queue->closing = true;
  queue->changed.notify_all();
  const bool ended = queue->changed.wait_for(lock, patience, [&] { return queue->ended; });
  lock.unlock();
  ended ? thread_.join() : thread_.detach();
  return ended;
}

void TaskThread::run(Queue& queue) {
  std::unique_lock lock(queue.mutex);
  for (;;) {
    queue.changed.wait(lock, [&] { return queue.closing || !queue.tasks.empty(); });
    if (queue.tasks.empty()) break;
    auto task = std::move(queue.tasks.front());
    queue.tasks.pop_front();
    lock.unlock();
    std::exchange(task, nullptr)();
    lock.lock();
  }
  queue.ended = true;
  queue.changed.notify_all();
}

}  // namespace headrace::hosting
