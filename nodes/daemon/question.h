// Question: asks a node without waiting, so that a caller can ask many nodes at once.
// Any thread except the node's loop.
#pragma once

#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "nodes/control/call_target.h"

namespace headrace::status {

// A call that is under way. get() waits until `timeout` after the start of the call.
template <typename Call>
class Question final {
 public:
  Question(CallTarget& target, Call call, Millis timeout)
      : timeout_(timeout), deadline_(std::chrono::steady_clock::now() + timeout) {
    const auto promise = std::make_shared<std::promise<Result<Answer>>>();
    answer_ = promise->get_future();
    const auto started = target.try_ask(std::move(call), timeout, [promise](Result<Answer> answer) {
      promise->set_value(std::move(answer));
    });
    if (!started) {
      promise->set_value(fail(started.error()));
    } else if (!*started) {
      promise->set_value(fail(Code::kFull, "too many calls are in progress; try again"));
    }
  }

  Result<typename Call::Answer> get() {
    if (answer_.wait_until(deadline_) != std::future_status::ready)
      return fail(Code::kTimeout, "the node did not answer within " + format_duration(timeout_));
    return answer_.get().map(
        [](Answer answer) { return std::get<typename Call::Answer>(std::move(answer)); });
  }

 private:
  Millis timeout_;
  std::chrono::steady_clock::time_point deadline_;
  std::future<Result<Answer>> answer_;
};

}  // namespace headrace::status
