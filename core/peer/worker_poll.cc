#include "core/peer/worker_poll.h"

#include <algorithm>

#include "core/call/progress_report.h"

namespace headrace::progress {
namespace {

constexpr Millis kAskWorkerEvery{4'000};
constexpr Millis kAnswerHoldsFor{20'000};

}  // namespace

bool WorkerPoll::are_all_idle(MonoTime now, const std::vector<job::WindowKey>& consumers) {
  return std::ranges::all_of(consumers, [&](const job::WindowKey& key) {
    const auto [asked, is_new] = nodes_.try_emplace(key.node, Asked{now, now});
    if (is_new || now >= asked->second.at + kAskWorkerEvery) ask(now, key.node);
    return std::ranges::count(asked->second.idle, key.consumer) > 0;
  });
}

void WorkerPoll::forget_old_answers(MonoTime now) {
  std::erase_if(nodes_,
                [&](const auto& one) { return now >= one.second.answered_at + kAnswerHoldsFor; });
}

void WorkerPoll::ask(MonoTime now, const NodeId& node) {
  nodes_.at(node).at = now;
  router_.ask_own(call::ReadReport{node}, [this, now, node](const Answer& answer) {
    const auto asked = nodes_.find(node);
    call::NodeReport report;
    call::ProgressReport progress;
    if (asked == nodes_.end() || !call::from_bytes(std::get<Bytes>(answer), report)) return;
    if (!call::from_bytes(report.progress, progress)) progress = {};
    asked->second.answered_at = now;
    const auto before = std::exchange(asked->second.idle, std::move(progress.idle_consumers));
    if (before.empty() && !asked->second.idle.empty()) found_idle_();
  });
}

}  // namespace headrace::progress
