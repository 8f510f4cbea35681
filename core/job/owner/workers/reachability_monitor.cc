#include "core/job/owner/workers/reachability_monitor.h"

#include <algorithm>

namespace headrace::job {
namespace {

using ReachStatus = Reachability::Status;

ReachStatus reach_status(const Window& window) {
  // Nothing recent is known about a consumer that is not being asked.
  if (!window.sender.awaits_answer() && !window.silent && !window.reach.data_blocked())
    return ReachStatus::kGood;
  const bool late = window.silent || !window.sender.session().exists();
  return std::max(window.reach.status(), late ? ReachStatus::kAnswerLate : ReachStatus::kGood);
}

bool has_arrived(const wire::ItemId& item, const Window& window) {
  return item <= wire::ItemId{window.sender.session(), window.sender.passed()};
}

}  // namespace

Contact ReachabilityMonitor::contact(const NodeId& node) const {
  return find_contact_ ? find_contact_(node) : Contact{node.hex()};
}

std::string ReachabilityMonitor::why_unreached(const Window& window) const {
  const auto status = reach_status(window);
  if (status == ReachStatus::kGood || window.key.node == self_) return {};
  return explain(status, contact(self_), contact(window.key.node));
}

bool ReachabilityMonitor::is_cut_off(const Window& window) const {
  return unreachable_.contains(window.key.node) && window.ready_set != nullptr &&
         window.share->most > 0 && reach_status(window) >= ReachStatus::kDataBlocked &&
         !nodes_.at(window.key.node).away;
}

std::vector<call::WaitingWork> ReachabilityMonitor::cut_off_workers() const {
  std::vector<call::WaitingWork> workers;
  for (const NodeId& node : unreachable_) {
    for (const Window* window : dispatcher_.of(node)) {
      if (!is_cut_off(*window)) continue;
      workers.push_back({.cause = call::WaitingWork::Cause::kUnreachable,
                         .subject = nodes_.worker_name(node),
                         .detail = why_unreached(*window)});
      break;
    }
  }
  return workers;
}

void ReachabilityMonitor::check(Turn& turn) {
  std::set<NodeId> unreachable;
  for (auto& [key, window] : dispatcher_.all()) {
    if (key.node == self_) continue;
    if (window.needs_period()) check(turn, window);
    const auto status = window.reach.status();
    if (window.ready_set == nullptr || status < ReachStatus::kDataBlocked) continue;
    if (!unreachable.insert(key.node).second || unreachable_.contains(key.node)) continue;
    turn.note(LogCode::warning("job.consumer_unreachable"),
              explain(status, contact(self_), contact(key.node)));
  }
  unreachable_ = std::move(unreachable);
}

void ReachabilityMonitor::check(Turn& turn, Window& window) {
  const auto status = window.reach.status();
  const Contact consumer = status == ReachStatus::kGood ? Contact{} : contact(window.key.node);
  const bool suspect = status >= ReachStatus::kAnswerLate && consumer.suspect;
  const auto step = window.reach.on_period(
      window.sender,
      {turn.mono - window.heard, window.lease, window.bytes, suspect, consumer.is_connecting});
  dispatcher_.changed(window);
  if (step == Reachability::Step::kWriteOff) {
    send_of_window(turn, window, wire::Lane::kControl, wire::Kind::kMark, window.sender.mark());
  } else if (step == Reachability::Step::kGiveUp) {
    lose_undelivered(turn, window);
  }
}

// The consumer's own messages still arrive and renew the lease, so these jobs would never lapse.
void ReachabilityMonitor::lose_undelivered(Turn& turn, const Window& window) {
  std::set<std::uint64_t> numbers;
  for (const auto& [number, active] : active_.all()) {
    if (active.window == &window && active.stage == ActiveJob::Stage::kSent &&
        !has_arrived(active.item, window)) {
      numbers.insert(number);
    }
  }
  for (const auto number : numbers) lost_.lose(turn, number, LossProof::kNone);
}

std::string ReachabilityMonitor::why_undelivered(std::uint64_t number) const {
  const ActiveJob* active = active_.find(number);
  if (active == nullptr || active->stage != ActiveJob::Stage::kSent) return {};
  return has_arrived(active->item, *active->window) ? "" : why_unreached(*active->window);
}

ReachabilityMonitor::Unreached ReachabilityMonitor::unreached_consumers(
    const LaneSet& lane_set) const {
  const Window* worst = nullptr;
  bool all = true;
  for (const Window* window : dispatcher_.windows_for(lane_set)) {
    const NodeId& node = window->key.node;
    if (window->share->most == 0 || nodes_.at(node).away) continue;
    const auto status = node == self_ ? ReachStatus::kGood : reach_status(*window);
    if (status == ReachStatus::kGood) {
      all = false;
    } else if (worst == nullptr || status > reach_status(*worst)) {
      worst = window;
    }
  }
  return worst == nullptr ? Unreached{} : Unreached{why_unreached(*worst), all};
}

}  // namespace headrace::job
