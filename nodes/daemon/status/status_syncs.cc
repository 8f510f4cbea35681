#include "nodes/daemon/status/status_syncs.h"

#include <algorithm>
#include <thread>

#include "core/peer/disk_verdict.h"
#include "nodes/control/fan_out.h"
#include "nodes/threads/clock.h"

namespace headrace::status {
namespace {

// A store with a full disk tries no write, and is reported anyway.
bool is_undecided(const SurveyedNode& node) {
  return node.member.has_store && !node.silent && node.report && !node.report->disk.full &&
         node.progress && progress::judge_disk(*node.progress) == progress::Disk::kUnknown;
}

void update_progress(SurveyedNode& node, const Result<Bytes>& body) {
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

void await_syncs(const std::shared_ptr<CallTarget>& target, Survey& survey, Millis timeout) {
  control::FanOut nodes(target, timeout, control::FanOut::Timeout::kStrict);
  constexpr Millis kFirstPause{1}, kLongestPause{100};
  const MonoTime deadline = runtime::mono_now() + progress::kShortestStall + timeout;
  for (Millis pause{0}; runtime::mono_now() < deadline;
       pause = std::clamp(2 * pause, kFirstPause, kLongestPause)) {
    if (std::ranges::none_of(survey.nodes, is_undecided)) return;
    std::this_thread::sleep_for(pause);
    for (SurveyedNode& node : survey.nodes) {
      if (!is_undecided(node)) continue;
      // This kind of probe asks for the sync at once.
      nodes.ask(node.member.id, call::ReadReport{node.member.id, call::ReadReport::Probe::kAdd},
                [&node](const Result<Bytes>& body) { update_progress(node, body); });
    }
    nodes.wait();
  }
}

}  // namespace headrace::status
