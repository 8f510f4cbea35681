#include "core/peer/worker_poll.h"

#include <algorithm>

#include "core/call/progress_report.h"

namespace headrace::progress {
namespace {

constexpr Millis kAskWorkerEvery{4'000};
constexpr Millis kAnswerHoldsFor{20'000};

// Returns one of the consumer's runs if all of them hang, and otherwise zero.
JobId find_hung_run(const std::vector<call::LongRun>& runs, job::ConsumerNumber consumer,
                    job::QueueInspector& inspector) {
  JobId found;
  for (const call::LongRun& run : runs) {
    if (run.consumer != consumer) continue;
    if (!inspector.hangs(run.topic, std::min<Micros>(run.age, std::chrono::years{100}))) return {};
    found = run.job;
  }
  return found;
}

}  // namespace

job::TopicWait WorkerPoll::judge(MonoTime now, const std::vector<job::WindowKey>& consumers,
                                 job::QueueInspector& inspector) {
  using Cause = call::WaitingWork::Cause;
  job::TopicWait wait{Cause::kWorkersStuck};
  for (const job::WindowKey& key : consumers) {
    const auto [asked, is_new] = nodes_.try_emplace(key.node, Asked{now, now});
    const bool is_due = now >= asked->second.at + kAskWorkerEvery;
    // Only an answer excuses a wait, so a worker that is silent counts as idle.
    if (is_due && asked->second.answered_at < asked->second.at) asked->second.is_silent = true;
    if (is_new || is_due) ask(now, key.node);
    if (is_new) break;  // One busy worker is enough, so the others are asked later.
    const Asked& answer = asked->second;
    if (answer.is_silent || std::ranges::count(answer.idle, key.consumer) > 0) continue;
    wait = {.cause = Cause::kHung,
            .hung_run = find_hung_run(answer.long_runs, key.consumer, inspector)};
    if (wait.hung_run.is_zero()) return {Cause::kBusyWorkers};
  }
  return wait;
}

void WorkerPoll::forget_old_answers(MonoTime now) {
  std::erase_if(nodes_,
                [&](const auto& one) { return now >= one.second.answered_at + kAnswerHoldsFor; });
}

void WorkerPoll::ask(MonoTime now, const NodeId& node) {
  nodes_.at(node).at = now;
  const auto on_answer = [this, now, node](const Answer& answer) {
    const auto asked = nodes_.find(node);
    call::NodeReport report;
    call::ProgressReport progress;
    if (asked == nodes_.end() || !call::from_bytes(std::get<Bytes>(answer), report)) return;
    if (!call::from_bytes(report.progress, progress)) progress = {};
    asked->second.answered_at = now;
    asked->second.is_silent = false;
    asked->second.long_runs = std::move(progress.long_runs);
    const auto before = std::exchange(asked->second.idle, std::move(progress.idle_consumers));
    if (before.empty() && !asked->second.idle.empty()) found_idle_();
  };
  // A quick refusal is no silence. Such a worker may well be busy.
  const auto on_failure = [this, now, node](const Error&) {
    const auto asked = nodes_.find(node);
    if (asked != nodes_.end() && asked->second.at == now)
      asked->second = {.at = now, .answered_at = now, .is_silent = false};
  };
  router_.ask_own(call::ReadReport{node}, on_answer, on_failure);
}

}  // namespace headrace::progress
