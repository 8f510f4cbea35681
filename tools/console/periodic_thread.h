// PeriodicThread: runs a task that may block, first at once and then after each pause. The
// destructor waits for a run that is in progress.
#pragma once

#include <functional>
#include <future>
#include <thread>
#include <utility>

#include "headrace/time.h"
#include "transport/system/thread.h"

namespace headrace::console {

class PeriodicThread final {
 public:
  PeriodicThread() = default;
  PeriodicThread(const PeriodicThread&) = delete;
  PeriodicThread& operator=(const PeriodicThread&) = delete;
  ~PeriodicThread() {
    end_.set_value();
    if (thread_.joinable()) thread_.join();
  }

  // Call at most once.
  Result<void> start(const char* name, Millis pause, std::function<void()> task) {
    auto run = [pause, task = std::move(task), end = end_.get_future().share()] {
      do {
        task();
      } while (end.wait_for(pause) == std::future_status::timeout);
    };
    return transport::start_thread(name, std::move(run)).map([this](std::thread started) {
      thread_ = std::move(started);
    });
  }

 private:
  std::promise<void> end_;
  std::thread thread_;
};

}  // namespace headrace::console
