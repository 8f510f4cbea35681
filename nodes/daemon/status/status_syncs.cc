#include "nodes/daemon/status/status_syncs.h"

#include <algorithm>
#include <thread>

#include "core/peer/disk_verdict.h"
#include "nodes/daemon/question.h"
#include "nodes/threads/clock.h"

namespace headrace::status {
namespace {

// A store with a full disk tries no write, and is reported anyway.
bool is_undecided(const SurveyedNode& node) {
  return node.member.has_store && !node.silent && node.report && !node.report->disk.full &&
         node.progress && progress::judge_disk(*node.progress) == progress::Disk::kUnknown;
}

void update_progress(SurveyedNode& node, Question<call::ReadReport>& question) {
  const auto body = question.get();
  call::NodeReport report;
  call::ProgressReport facts;
  if (!body || !call::from_bytes(*body, report) || !call::from_bytes(report.progress, facts)) {
    node.silent = true;
    return;
  }
  node.report->disk.full = report.disk.full;
  node.progress = std::move(facts);
}

}  // namespace

void await_syncs(CallTarget& target, Survey& survey, Millis timeout) {
  constexpr Millis kFirstPause{1}, kLongestPause{100};
  const MonoTime deadline = runtime::mono_now() + progress::kShortestStall + timeout;
  for (Millis pause{0}; runtime::mono_now() < deadline;
       pause = std::clamp(2 * pause, kFirstPause, kLongestPause)) {
    if (std::ranges::none_of(survey.nodes, is_undecided)) return;
    std::this_thread::sleep_for(pause);
    std::vector<std::pair<SurveyedNode*, Question<call::ReadReport>>> asked;
    for (SurveyedNode& node : survey.nodes) {
      // This kind of probe asks for the sync at once.
      const call::ReadReport probe{node.member.id, call::ReadReport::Probe::kAdd};
      if (is_undecided(node)) asked.emplace_back(&node, Question(target, probe, timeout));
    }
    for (auto& [node, question] : asked) update_progress(*node, question);
  }
}

}  // namespace headrace::status
