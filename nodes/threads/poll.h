// Poll: paces a loop that waits for something which cannot wake the thread.
//
// Unlike a plain sleep, a pause releases the host's lock, such as Python's, and ends the loop when
// the thread is interrupted. Call it without any lock of the runtime.
#pragma once

#include <algorithm>
#include <thread>

#include "core/base/backoff.h"
#include "nodes/threads/interrupt.h"

namespace headrace::runtime {

class Poll final {
 public:
  explicit Poll(Backoff pauses, MonoTime deadline = kNever)
      : pauses_(pauses), deadline_(deadline) {}
  explicit Poll(Millis every, MonoTime deadline = kNever) : Poll({every, every}, deadline) {}

  // Sleeps, but not beyond the deadline, so that the loop looks a last time at the deadline.
  // Returns false without sleeping if the deadline has passed or the thread is interrupted.
  bool pause() {
    if (is_over()) return false;
    let_go_to_wait();
    last_ = pauses_.after(last_);
    std::this_thread::sleep_for(std::min(last_, left()));
    return true;
  }
  // Returns whether `is_done` has become true before the end.
  template <typename Condition>
  bool until(const Condition& is_done) {
    while (!is_done()) {
      if (!pause()) return false;
    }
    return true;
  }

  bool is_over() const { return mono_now() >= deadline_ || interrupted(); }
  Millis left() const {
    return std::chrono::ceil<Millis>(std::max(deadline_ - mono_now(), Nanos{0}));
  }

 private:
  Backoff pauses_;
  MonoTime deadline_;
  Millis last_{0};
};

}  // namespace headrace::runtime
