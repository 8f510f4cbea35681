// Slowdown: limits the damage of a consumer that fails each job at once, while nothing shows yet
// whether the consumer or the jobs are at fault.
//
// Such a consumer is always free, so it would use up a whole batch before a working consumer has
// finished one job. A pause (worker_health.h) needs several successes elsewhere, and comes too
// late. A slowed consumer holds one job at a time, and rests (backs off) after each failure. The
// rests double. They stay short until another consumer has succeeded, since the jobs may be bad.
//
// The owner slows a consumer only while another consumer is at work (HealthMonitor). Owned by a
// Window, and called by the owner's thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/base/backoff.h"
#include "headrace/limits/jobs.h"
#include "headrace/time.h"

namespace headrace::job {

class Slowdown final {
 public:
  static constexpr Millis kQuick{10'000};  // A run that lasts this long did not fail at once.
  static constexpr Millis kFirstRest{1'000};
  static constexpr Millis kLongestRestInDoubt{60'000}, kLongestRest{15 * 60'000};
  static constexpr Millis kReviewEvery{1'000};

  void on_quick_failure() { ++failures_; }
  void on_success_elsewhere() {
    if (failures_ > 0) longest_rest_ = kLongestRest;
  }
  // After a success, a run that was not quick, or a repair.
  void reset() { *this = {}; }

  bool fails_quickly() const { return failures_ >= limits::kFailuresBeforePause; }
  bool has_rested() const { return rest_ != Millis{}; }  // Since the last reset.

  // Slows the consumer, and begins its next rest unless it is resting already.
  void rest(MonoTime now) {
    if (stage_ == Stage::kResting) return;
    rest_ = Backoff{kFirstRest, longest_rest_}.after(rest_);
    rest_until_ = now + rest_;
    stage_ = Stage::kResting;
  }
  void end_rest_if_due(MonoTime now) {
    if (stage_ == Stage::kResting && rest_until_ <= now) stage_ = Stage::kTrying;
  }
  // Back to full speed. The failures still count, so the next one can slow the consumer again.
  void lift() { stage_ = Stage::kFullSpeed; }

  bool active() const { return stage_ != Stage::kFullSpeed; }
  // The number of jobs that the consumer may hold.
  std::uint64_t most_jobs() const {
    if (stage_ == Stage::kFullSpeed) return UINT64_MAX;
    return stage_ == Stage::kTrying ? 1 : 0;
  }

 private:
  enum class Stage : std::uint8_t { kFullSpeed, kResting, kTrying } stage_ = Stage::kFullSpeed;
  std::uint64_t failures_ = 0;  // Quick ones, in a row.
  Millis rest_{}, longest_rest_ = kLongestRestInDoubt;
  MonoTime rest_until_{};
};

}  // namespace headrace::job
