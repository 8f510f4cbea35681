// FailureStreak: the runs that have ended in a failure or a hand-back since the last success. An
// owner keeps a streak for each topic, and a worker keeps one for all its runs.
//
// A running job excuses the jobs that wait for its slot, unless the run is going to fail. The streak
// predicts that. Runs that fail together, as in one crash, predict nothing.
#pragma once

#include <algorithm>

#include "headrace/time.h"

namespace headrace::job {

class FailureStreak final {
 public:
  void add(MonoTime now, Nanos took) {
    took = std::max(took, Nanos{});
    if (first_end_ == kNever) first_end_ = now;
    const bool is_first = last_end_ == kNever;
    repeats_ |= now > first_end_ && now - took + kTolerance >= first_end_;
    if (repeats_) longest_ = std::max(longest_, took);
    wasted_ += is_first ? took : std::min(took, now - last_end_);
    last_end_ = now;
  }

  // Whether a run has failed that began after an earlier failure.
  bool repeats() const { return repeats_; }
  bool has_just_repeated(MonoTime now) const { return repeats_ && now - last_end_ < kMargin; }
  // Whether a run of this age is likely to fail as well.
  bool predicts_failure(Nanos age) const { return repeats_ && age < 2 * longest_ + kMargin; }
  // The time during which at least one of the runs was under way.
  Nanos wasted() const { return wasted_; }

 private:
  static constexpr Millis kTolerance{1}, kMargin{3'000};

  MonoTime first_end_ = kNever, last_end_ = kNever;
  Nanos longest_{}, wasted_{};
  bool repeats_ = false;
};

}  // namespace headrace::job
