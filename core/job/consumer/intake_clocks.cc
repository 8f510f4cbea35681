// The clocks of runs: time limits, and the lease of a run under an order or a limit.
//
// A run that has a free slot begins at once, so its clocks start when it is passed to the slots.
// Any other run waits there, and the loop does not learn when the run begins. That run gets a
// deadline, `begin_by`, after which no slot begins it. Most runs have ended by then, and are never
// watched. Otherwise the loop withdraws the runs that have not begun, and starts the clocks of the
// others from their deadline. A time limit is therefore never early, and at most 20 ms late.
#include <algorithm>
#include <utility>

#include "core/job/consumer/job_intake.h"

namespace headrace::job {
namespace {

constexpr Millis kBeginWithin{20};

}  // namespace

void JobIntake::begin(Turn& turn, RunId run, Running& running, bool has_slot) {
  HeldJob& job = *running.job;
  const auto place = job.shared_place();
  if ((place && places_.at(*place) > 1) || (!has_slot && job.terms->is_timed())) {
    running.begin_by = std::min(turn.mono + kBeginWithin, job.expires());
    next_begin_by_ = std::min(next_begin_by_, running.begin_by);
  } else if (job.terms->is_timed()) {
    start_clocks(turn, run, turn.mono);
  }
  job.begin_by = running.begin_by;
  if (job.terms->alone) notify(Notice::kAlone, job);
  turn.act(StartJob{running.consumer, run, running.job});
}

void JobIntake::start_clocks(const Now& now, RunId run, MonoTime began) {
  Running& running = running_.at(run);
  const Terms& terms = *running.job->terms;
  if (supervision_ && terms.time_limit != Millis{}) {
    running.limit_at = began + terms.time_limit;
    next_supervision_ = std::min(next_supervision_, running.limit_at);
  }
  if (running.refused) return;
  if (terms.fenced && !watched_.contains(run))
    watch(now, run).report_at = running.answered + timers::report_interval(terms.lease);
  if (terms.stop_within != Millis{})
    watch(now, run).deadline = running.job->arrived + terms.stop_within;
  if (terms.soft_time_limit != Millis{}) watch(now, run).stop_at = began + terms.soft_time_limit;
  if (terms.time_limit != Millis{}) watch(now, run).fail_at = began + terms.time_limit;
}

// The slots answer a withdrawal before the next turn, so the runs that are left by then have begun.
void JobIntake::check_deadlines(Turn& turn) {
  if (turn.mono < next_begin_by_) return;
  for (const auto& [run, deadline] : std::exchange(past_deadline_, {})) {
    if (running_.contains(run)) start_clocks(turn, run, deadline);
  }
  next_begin_by_ = kNever;
  for (auto& [run, running] : running_) {
    next_begin_by_ = std::min(next_begin_by_, running.begin_by);
    if (running.begin_by > turn.mono) continue;
    past_deadline_.emplace(run, std::exchange(running.begin_by, kNever));
    consumers_.at(running.consumer).must_withdraw = true;
  }
}

}  // namespace headrace::job
