// Background: runs work that may block or take long, so that the server's thread never waits. A
// thread ends when no task is left. Any thread may call the functions.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>

namespace headrace::gateway {

class Background final {
 public:
  Background() = default;
  ~Background() { wait(); }
  Background(const Background&) = delete;
  Background& operator=(const Background&) = delete;

  // Never blocks. `task` must not throw.
  void run(std::function<void()> task);
  // Call this regularly. It helps the tasks for which the system had no thread.
  void resume();
  // Blocks until all tasks have ended.
  void wait();

  // Returns an object that a task destroys. The destructor of a node, a client or a consumer waits
  // for callbacks, and the last reference may end in such a callback.
  template <typename T>
  std::shared_ptr<T> share(std::unique_ptr<T> object) {
    return {object.release(), [this](T* unused) { run([unused] { delete unused; }); }};
  }

 private:
  void start_thread();
  void work();

  std::mutex mutex_;
  std::condition_variable ended_;
  std::deque<std::function<void()>> tasks_;
  std::size_t threads_ = 0;
};

}  // namespace headrace::gateway
