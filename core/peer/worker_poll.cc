#include "core/peer/worker_poll.h"

#include <algorithm>

#include "core/call/progress_report.h"

namespace headrace::progress {
namespace {

constexpr Millis kAskWorkerEvery{4'000};
constexpr Millis kAnswerHoldsFor{20'000};

}  // namespace

bool WorkerPoll::are_all_idle(MonoTime now, const std::vector<job::WindowKey>& consumers) {
  for (const job::WindowKey& key : consumers) {
    const auto [asked, is_new] = nodes_.try_emplace(key.node, Asked{now, now});
    const bool is_due = now >= asked->second.at + kAskWorkerEvery;
    // Only an answer excuses a wait, so a worker that is silent counts as idle.
    if (is_due && asked->second.answered_at < asked->second.at) asked->second.is_silent = true;
    if (is_new || is_due) ask(now, key.node);
    if (is_new) return true;  // One busy worker is enough, so the others are asked later.
    if (!asked->second.is_silent && std::ranges::count(asked->second.idle, key.consumer) == 0)
      return false;
  }
  return true;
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
    const auto before = std::exchange(asked->second.idle, std::move(progress.idle_consumers));
    if (before.empty() && !asked->second.idle.empty()) found_idle_();
  };
  // A quick refusal comes from a release that cannot report. Such a worker may well be busy.
  const auto on_failure = [this, now, node](const Error&) {
    const auto asked = nodes_.find(node);
    if (asked != nodes_.end() && asked->second.at == now)
      asked->second = {.at = now, .answered_at = now, .is_silent = false};
  };
  router_.ask_own(call::ReadReport{node}, on_answer, on_failure);
}

}  // namespace headrace::progress
