// One call of a client under way: what to ask, and whom to tell.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>

#include "core/base/answer_time.h"
#include "core/call/calls.h"
#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::client {

using Steady = std::chrono::steady_clock;

inline constexpr Millis kLongestTimeout = std::chrono::hours(24 * 365);  // what the clock can add
inline constexpr Millis kAnswerTime{5000};  // for a node to answer after a call's patience

inline Steady::time_point end_of(Millis timeout) {
  return Steady::now() + std::clamp(timeout, Millis{0}, kLongestTimeout);
}
// Of a call that waits for an answer only.
inline Steady::time_point answered_by(Millis timeout) { return end_of(time_to_answer(timeout)); }

inline Error malformed_answer() {
  return {Code::kProtocol,
          "the node's answer is malformed; check that the node runs a compatible version of "
          "Headrace"};
}

struct Request {
  // Runs once, on the client's thread.
  using Done = std::function<void(Result<Answer> answer)>;

  call::Any call;
  Steady::time_point deadline = Steady::time_point::max();
  Millis patience{0};  // what the node may take before it answers
  Done done{};
  bool in_rounds = false;  // A WaitJob that is asked again until the job has finished.
  bool joins = false;  // An add may share its call with others, because nobody will cancel it.

  // Asking twice does no harm.
  bool repeatable() const { return !std::holds_alternative<call::Publish>(call); }
};

}  // namespace headrace::client
