// Deadline: the time at which a call is given up.
//
// A timeout that a user has passed is fixed, because that user may have other things to do by then.
// A timeout that Headrace has chosen counts from the last progress of the call or its answer.
// Otherwise a large message would never cross a slow link, however often it was sent.
#pragma once

#include <algorithm>

#include "headrace/time.h"

namespace headrace {

// A timeout can be as long as Millis allows, which the clock cannot add. Such a timeout never ends.
constexpr MonoTime deadline_after(MonoTime start, Millis timeout) {
  return timeout >= std::chrono::years{10} ? kNever : start + std::max(timeout, Millis{0});
}

// A timeout limits the wait for something to happen. A node that is only asked for the current
// state gets at least a second to answer, even if the timeout is 0.
constexpr Millis time_to_answer(Millis timeout) { return std::max(timeout, Millis{1000}); }

class Deadline final {
 public:
  // A point in time is a fixed deadline.
  constexpr Deadline(MonoTime at = kNever) : at_(at) {}  // NOLINT(google-explicit-constructor)
  static constexpr Deadline from_progress(MonoTime now, Millis patience) {
    Deadline deadline(deadline_after(now, patience));
    if (deadline.at_ != kNever) deadline.patience_ = patience;
    return deadline;
  }

  MonoTime at() const { return at_; }
  bool is_fixed() const { return patience_ == Millis{0}; }
  // How long the call may make no progress. Zero if the deadline is fixed.
  Millis patience() const { return patience_; }

  // Neither function moves a fixed deadline.
  void on_progress(MonoTime time) {
    if (!is_fixed()) at_ = std::max(at_, time + patience_);
  }
  void extend(Nanos time) {
    if (!is_fixed()) at_ += time;
  }

 private:
  MonoTime at_;
  Millis patience_{0};
};

}  // namespace headrace
