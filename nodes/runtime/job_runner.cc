#include "nodes/runtime/job_runner.h"

#include "nodes/handlers/deferred_run.h"

namespace headrace::runtime {

void JobRunner::job_waits(std::uint64_t era, job::RunId run, bool waiting) {
  if (peer_) runs_.waits(*peer_, era, run, waiting);
}

void JobRunner::job_awaits(std::uint64_t era, job::RunId run, const JobId& awaited) {
  if (peer_) runs_.awaits(*peer_, era, run, awaited);
}

void JobRunner::job_has_notes(std::uint64_t era, job::RunId run) {
  if (peer_) runs_.take_notes(now_, *peer_, era, run);
}

bool JobRunner::act(StartJob& action) {
  const job::HeldJob& held = *action.job;
  // This node's own store is paused with its handlers, so it gives no job away meanwhile.
  auto check =
      held.from.node == self_ ? StartCheck{} : StartCheck(pauses_, held.arrived, held.terms->lease);
  return !runs_.start(now_, *peer_, std::move(action), std::move(check));
}

bool JobRunner::act(StopJob& action) {
  runs_.stop(action);
  return false;
}

bool JobRunner::act(WithdrawJobs& action) {
  runs_.withdraw(now_, *peer_, action.consumer);
  return true;
}

bool JobRunner::act(JobNoted& action) {
  runs_.noted(action);
  return false;
}

bool JobRunner::act(WaitRefused& action) {
  runs_.refuse_wait(action);
  if (const auto call = runs_.waiting_call(action.run, action.awaited); call != 0) {
    peer_->forget_call(call);
    calls_.answer({call, fail(wait_refused(action.awaited))});
  }
  return false;
}

bool JobRunner::follow_overrun() {
  if (!peer_ || !peer_->intake().overrun()) return false;
  const bool begins = !std::exchange(overrun_begun_, true);
  if (begins) stop_consuming();
  if (peer_->intake().overrun()->kill_now) peer_->intake().supervision()->kill_process();
  return begins;
}

}  // namespace headrace::runtime
