#include "tools/gateway/background.h"

#include "transport/system/thread.h"

namespace headrace::gateway {

void Background::run(std::function<void()> task) {
  const std::lock_guard lock(mutex_);
  tasks_.push_back(std::move(task));
  start_thread();
}

void Background::resume() {
  const std::lock_guard lock(mutex_);
  if (!tasks_.empty()) start_thread();
}

void Background::wait() {
  std::unique_lock lock(mutex_);
  ++threads_;
  lock.unlock();
  work();
  lock.lock();
  ended_.wait(lock, [this] { return threads_ == 0; });
}

void Background::start_thread() {
  auto thread = transport::start_thread("hr-gateway-task", [this] { work(); });
  if (!thread) return;
  ++threads_;
  thread->detach();
}

void Background::work() {
  std::unique_lock lock(mutex_);
  while (!tasks_.empty()) {
    auto task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task();
    task = nullptr;
    lock.lock();
  }
  --threads_;
  ended_.notify_all();
}

}  // namespace headrace::gateway
