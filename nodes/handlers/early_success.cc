#include "nodes/handlers/early_success.h"

#include <chrono>
#include <string>

#include "nodes/handlers/deferred_run.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {
namespace {

bool may_hide_undone_work(const RunningJobState& run, StopReason reason, const JobEnd& end) {
  // A handler that quits reads the flag once, or once more after its loop. A handler that finishes
  // its work reads the flag again at each step.
  constexpr unsigned kMostReadsBeforeQuitting = 2;
  if (run.disowned || run.stops_seen > kMostReadsBeforeQuitting) return false;
  // A soft time limit exists so that a handler can return what it has, or add a job for the rest.
  if (reason == StopReason::kSoftTimeLimit) return end.result.empty() && end.outputs.empty();
  return reason == StopReason::kClosing || reason == StopReason::kLost;  // Others void the result.
}

// A consumer closes once, so the log can name each of its jobs. The other reasons can recur.
bool is_due(const ConsumerEntry& consumer, StopReason reason) {
  constexpr std::chrono::minutes kWarnEvery{10};
  if (reason == StopReason::kClosing) return true;
  auto& next = *consumer.next_early_success_warning;
  auto due = next.load();
  return mono_now() >= due && next.compare_exchange_strong(due, mono_now() + kWarnEvery);
}

}  // namespace

void warn_of_early_success(const RunningJobState& run, const JobEnd& end) {
  const ConsumerEntry& consumer = *run.consumer;
  const StopReason reason = run.stop_reason;
  if (!consumer.warn || !may_hide_undone_work(run, reason, end) || !is_due(consumer, reason))
    return;
  consumer.warn(LogCode::warning("job.success_after_stop"),
                "job " + run.job->id.hex() + " at " + run.job->topic +
                    " has returned normally after it was told to stop (" +
                    std::string(name_of(reason)) +
                    "), so it counts as a success; if the handler has left out work, nothing "
                    "repeats that work, so raise headrace.HandBack to stop early (C++: return "
                    "JobOutcome::hand_back()); if the handler has finished its work, ignore this "
                    "warning");
}

}  // namespace headrace::runtime
