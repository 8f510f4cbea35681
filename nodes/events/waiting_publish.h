// WaitingPublish: a best-effort event that waits for room at a subscriber while its publisher
// continues. Any thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "headrace/error.h"
#include "headrace/published.h"

namespace headrace {
struct EventParcel;
}

namespace headrace::runtime {

class WaitingPublish final {
 public:
  using Done = std::function<void(Result<Published>)>;

  explicit WaitingPublish(std::weak_ptr<EventParcel> parcel) : parcel_(std::move(parcel)) {}

  // Calls `done` at once if the wait is over, and otherwise on the node's loop when the wait ends.
  void then(Done done) {
    std::unique_lock lock(mutex_);
    if (!result_) {
      done_ = std::move(done);
      return;
    }
    lock.unlock();
    done(*result_);
  }

  // The result, or nothing while the event waits.
  std::optional<Result<Published>> result() const {
    const std::lock_guard lock(mutex_);
    return result_;
  }

  // The event plane calls these two functions.
  void settle(const Result<Published>& result) {
    std::unique_lock lock(mutex_);
    result_ = result;
    const auto done = std::exchange(done_, {});
    lock.unlock();
    if (done) done(result);
  }
  std::shared_ptr<EventParcel> parcel() const { return parcel_.lock(); }

 private:
  const std::weak_ptr<EventParcel> parcel_;
  mutable std::mutex mutex_;
  std::optional<Result<Published>> result_;
  Done done_;
};

}  // namespace headrace::runtime
