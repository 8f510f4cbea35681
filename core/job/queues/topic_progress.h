// What a lane set records about its progress. core/peer/topic_watch.h runs the clock.
#pragma once

#include <set>

#include "core/base/rare.h"
#include "core/call/progress_report.h"
#include "core/job/failure_streak.h"

namespace headrace::job {

struct TopicProgress {
  // The unsuccessful runs since the last success. They count while one of their jobs is unfinished.
  struct Unsuccessful {
    static constexpr std::size_t kMostJobs = 1024;  // Further jobs are noted as these finish.

    std::set<std::uint64_t> jobs{};
    std::uint64_t runs = 0;
    Nanos age{};
    MonoTime looked_at = kNever;
    std::uint64_t successes = 0;  // The topic's count when the runs began.
  };
  struct Failures {
    Unsuccessful unsuccessful{};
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
  // A success with another priority shows only in the topic's count.
  void follow_successes(std::uint64_t count) {
    if (Unsuccessful& all = failures.edit().unsuccessful; all.successes != count)
      all = {.successes = count};
  }
  // `is_planned`: the handler has stated the time of the job's first retry.
  void on_failure(MonoTime now, Nanos took, std::uint64_t job, bool is_planned = false) {
    failures.edit().streak.add(now, took);
    failures.edit().last_job = job;
    if (is_planned) return;
    ++failures.edit().unsuccessful.runs;
    note_unsuccessful(job);
  }
  void note_unsuccessful(std::uint64_t job) {
    Failures& all = failures.edit();
    if (all.last_job == 0) all.last_job = job;
    if (all.unsuccessful.jobs.size() < Unsuccessful::kMostJobs) all.unsuccessful.jobs.insert(job);
  }
  void on_job_left(std::uint64_t job) {
    if (!failures) return;
    Unsuccessful& all = failures.edit().unsuccessful;
    if (all.jobs.erase(job) > 0 && all.jobs.empty()) all = {};
  }

  Rare<Failures> failures{};
  Clock clock{};
  // Each look clears these two.
  bool has_succeeded = false;
  bool has_lost_job = false;  // A job has expired, or was dropped from a full queue.
};

}  // namespace headrace::job
