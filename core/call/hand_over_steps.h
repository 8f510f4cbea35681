// HandOverSteps: what the caller of a hand-over asks next, and when the caller gives up. Nodes and
// the simulator share these rules.
#pragma once

#include <algorithm>
#include <utility>

#include "core/call/answers.h"
#include "core/call/queue_calls.h"

namespace headrace::call {

class HandOverSteps final {
 public:
  static constexpr Millis kAskEvery{20};

  // Running jobs may go on until `drained`, which may be kNever. The timeout begins then, and
  // begins again whenever jobs have left.
  HandOverSteps(MonoTime drained, Millis timeout) : drained_(drained), timeout_(timeout) {}

  HandOver::Step next(MonoTime now) const {
    return now < drained_ ? HandOver::Step::kGo : HandOver::Step::kPress;
  }
  void on_progress(MonoTime now) { since_ = std::max(drained_, now); }
  // Call with each answer that still awaits something.
  bool has_timed_out(MonoTime now, const Headway& headway) {
    if (std::exchange(jobs_, headway.jobs) != headway.jobs) on_progress(now);
    return now >= since_ && std::chrono::floor<Millis>(now - since_) >= timeout_;
  }

 private:
  MonoTime drained_;
  Millis timeout_;
  MonoTime since_ = drained_;
  std::uint64_t jobs_ = 0;
};

}  // namespace headrace::call
