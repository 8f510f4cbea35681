#include "nodes/daemon/status/status_syncs.h"

#include <algorithm>

#include "core/peer/disk_verdict.h"
#include "nodes/control/fan_out.h"
#include "nodes/threads/poll.h"

namespace headrace::status {
namespace {

// A store with a full disk tries no write, and is reported anyway.
bool is_undecided(const SurveyedNode& node) {
  return node.member.has_store && !node.silent && node.report && !node.report->disk.full &&
         node.progress && progress::judge_disk(*node.progress) == progress::Disk::kUnknown;
}

// `waited` is the time from the start of the wait to the question.
void update_progress(SurveyedNode& node, const Result<Bytes>& body, Micros waited) {
  call::NodeReport report;
  call::ProgressReport facts;
  if (!body || !call::from_bytes(*body, report) || !call::from_bytes(report.progress, facts)) {
    node.silent = true;
    node.sync_unconfirmed = false;
    return;
  }
  // Any sync during the wait proves the disk, even if slow rounds have let that sync grow old.
  const bool has_synced = facts.last_sync && *facts.last_sync < waited;
  node.report->disk.full = report.disk.full;
  node.progress = std::move(facts);
  node.sync_unconfirmed = !has_synced && is_undecided(node);
}

}  // namespace

void await_syncs(const std::shared_ptr<CallTarget>& target, Survey& survey, Millis timeout,
                 Millis stall_after) {
  control::FanOut nodes(target, timeout, control::FanOut::Timeout::kStrict);
  const MonoTime start = runtime::mono_now();
  for (SurveyedNode& node : survey.nodes) node.sync_unconfirmed = is_undecided(node);
  runtime::Poll({Millis{1}, Millis{100}}, start + stall_after + timeout).until([&] {
    const auto waited = std::chrono::floor<Micros>(runtime::mono_now() - start);
    for (SurveyedNode& node : survey.nodes) {
      if (!node.sync_unconfirmed) continue;
      // This kind of probe asks for the sync at once.
      nodes.ask(node.member.id, call::ReadReport{node.member.id, call::ReadReport::Probe::kAdd},
                [&](const Result<Bytes>& body) { update_progress(node, body, waited); });
    }
    nodes.wait();
    return std::ranges::none_of(survey.nodes, &SurveyedNode::sync_unconfirmed);
  });
}

}  // namespace headrace::status
