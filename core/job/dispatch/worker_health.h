// WorkerHealth: how the runs of one consumer in one queue have ended, and whether the owner has
// paused the consumer.
//
// Failures alone prove nothing, because the jobs may be at fault. A consumer is paused only if it
// has failed limits::kFailuresBeforePause runs in a row, and if one of these is true as well:
// - Another consumer has succeeded with a job that this consumer could not run.
// - Other consumers have succeeded with several jobs that were dispatched between its failed jobs.
//   A batch of bad jobs leaves no such gaps, however fast or slow each consumer is.
//   Bad jobs do come back between good ones, as retries. So a job that has failed before counts
//   here only once another consumer has succeeded with a job that failed at this one.
//
// A run is identified by the number in its token, which grows with each dispatch. Owned by a
// Window, and called by the owner's thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/backoff.h"
#include "headrace/limits/jobs.h"
#include "headrace/time.h"

namespace headrace::job {

class WorkerHealth final {
 public:
  static constexpr std::uint64_t kWitnesses = 3;  // Successes elsewhere that count as evidence.
  static constexpr Backoff kPauses{std::chrono::minutes{1}, std::chrono::minutes{15}};

  // Ends a pause too.
  void on_success() {
    ++succeeded_;
    if (in_a_row_ > 0) forgive();
  }

  // `may_pause`: the consumer has agreed to be paused. `is_retry`: the job has failed before.
  void on_failure(std::uint64_t run, std::string_view topic, std::string_view error, bool may_pause,
                  bool is_retry) {
    ++failed_;
    if (in_a_row_++ == 0) first_failure_ = run;
    if (!is_retry || outdone_) {
      ++strikes_;
      newest_strike_ = std::max(newest_strike_, run);
    }
    last_topic_ = topic;
    last_error_ = error;
    armed_ = may_pause && !paused();
  }

  // Another consumer has succeeded with a job that this consumer could have received.
  // `failed_here`: the job's previous run has failed at this consumer.
  void on_success_elsewhere(std::uint64_t run, bool failed_here) {
    outdone_ |= failed_here;
    if (run < first_failure_ || witnesses_ == kWitnesses) return;
    ++witnesses_;
    newest_witness_ = std::max(newest_witness_, run);
  }

  // Whether the consumer has failed often enough for a pause, and again since its last pause.
  bool is_suspect() const { return armed_ && in_a_row_ >= limits::kFailuresBeforePause; }
  bool fails_while_others_succeed() const {
    return strikes_ >= limits::kFailuresBeforePause && witnesses_ == kWitnesses &&
           newest_strike_ > newest_witness_;
  }

  // Returns the length of the pause, which doubles until the consumer succeeds.
  Millis pause(MonoTime now) {
    pause_ = kPauses.after(pause_);
    paused_until_ = now + pause_;
    armed_ = false;
    witnesses_ = 0;
    return pause_;
  }
  void end_pause() { paused_until_ = kNever; }
  // Ends a pause, and forgets the failures in a row.
  void forgive() {
    end_pause();
    pause_ = {};
    in_a_row_ = strikes_ = witnesses_ = 0;
    armed_ = outdone_ = false;
  }

  bool paused() const { return paused_until_ != kNever; }
  MonoTime paused_until() const { return paused_until_; }
  // The consumer was paused, and has not succeeded since.
  bool on_trial() const { return pause_ != Millis{}; }
  std::uint64_t succeeded() const { return succeeded_; }
  std::uint64_t failed() const { return failed_; }
  std::uint64_t failures_in_a_row() const { return in_a_row_; }
  const std::string& last_topic() const { return last_topic_; }  // Of the last failure.
  const std::string& last_error() const { return last_error_; }

 private:
  MonoTime paused_until_ = kNever;
  Millis pause_{};
  std::uint64_t succeeded_ = 0, failed_ = 0, in_a_row_ = 0;
  std::uint64_t first_failure_ = 0;                // Among the failures in a row.
  std::uint64_t strikes_ = 0, newest_strike_ = 0;  // The failures in a row that count as evidence.
  std::uint64_t witnesses_ = 0, newest_witness_ = 0;
  bool armed_ = false, outdone_ = false;
  std::string last_topic_, last_error_;
};

}  // namespace headrace::job
