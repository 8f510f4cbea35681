// OnStop: abandons a call when its caller requests a stop.
//
// The call's callback holds the object, so the stop has no effect after the callback is gone. Do
// not destroy the object under a lock that `abandon` takes.
#pragma once

#include <functional>
#include <optional>
#include <stop_token>
#include <utility>

#include "headrace/error.h"

namespace headrace::control {

inline Error cancelled_wait() { return {Code::kClosed, "the wait was cancelled"}; }

class OnStop final {
 public:
  // `abandon` runs on the thread that requests the stop, and may destroy this object.
  void watch(const std::stop_token& stop, std::function<void()> abandon) {
    callback_.emplace(
        stop, [abandon = std::move(abandon)]() mutable { std::exchange(abandon, nullptr)(); });
  }

 private:
  std::optional<std::stop_callback<std::function<void()>>> callback_;
};

}  // namespace headrace::control
