// What a lane set records about its progress. core/peer/topic_watch.h runs the clock.
#pragma once

#include "core/base/rare.h"
#include "core/call/progress_report.h"
#include "core/job/failure_streak.h"

namespace headrace::job {

struct TopicProgress {
  struct Failures {
    FailureStreak streak{};
    std::uint64_t last_job = 0;
    MonoTime loops_until = MonoTime::min();  // Until then, a job counts as handed back repeatedly.
  };
  struct Clock {
    MonoTime due_since = kNever, looked_at{};
    Nanos age{};
    // The cause at the last look, and the last cause that two looks in a row have found.
    call::WaitingWork::Cause found = call::WaitingWork::Cause::kLimited, cause = found;
  };

  void on_success() {
    has_succeeded = true;
    if (failures) failures = {};
  }
  void on_failure(MonoTime now, Nanos took, std::uint64_t job) {
    failures.edit().streak.add(now, took);
    failures.edit().last_job = job;
  }

  Rare<Failures> failures{};
  Clock clock{};
  // Each look clears these two.
  bool has_succeeded = false;
  bool has_lost_job = false;  // A job has expired, or was dropped from a full queue.
};

}  // namespace headrace::job
