// Consumers that the owner cannot reach: detecting them, naming them, and getting their jobs back.
#include <algorithm>
#include <utility>

#include "core/job/owner/job_owner.h"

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

Contact JobOwner::contact(const NodeId& node) const {
  return find_contact_ ? find_contact_(node) : Contact{node.hex()};
}

std::string JobOwner::why_unreached(const Window& window) const {
  const auto status = reach_status(window);
  if (status == ReachStatus::kGood || window.key.node == config_.self) return {};
  return explain(status, contact(config_.self), contact(window.key.node));
}

// Once a period. A node is logged once, and again only after it has been reachable in between.
void JobOwner::check_reachability(Turn& turn) {
  std::set<NodeId> unreachable;
  for (auto& [key, window] : dispatcher_.all()) {
    if (key.node == config_.self) continue;
    if (window.needs_period()) check_reachability(turn, window);
    const auto status = window.reach.status();
    if (window.ready_set == nullptr || status < ReachStatus::kDataBlocked) continue;
    if (!unreachable.insert(key.node).second || unreachable_.contains(key.node)) continue;
    turn.note(LogCode::warning("job.consumer_unreachable"),
              explain(status, contact(config_.self), contact(key.node)));
  }
  unreachable_ = std::move(unreachable);
}

void JobOwner::check_reachability(Turn& turn, Window& window) {
  const bool suspect =
      window.reach.status() >= ReachStatus::kAnswerLate && contact(window.key.node).suspect;
  const auto step = window.reach.on_period(
      window.sender, {turn.mono - window.heard, window.lease, window.bytes, suspect});
  dispatcher_.changed(window);
  if (step == Reachability::Step::kWriteOff) {
    send_of_window(turn, window, wire::Lane::kControl, wire::Kind::kMark, window.sender.mark());
  } else if (step == Reachability::Step::kGiveUp) {
    lose_undelivered(turn, window);
  }
}

// The owner no longer knows which window the job belonged to, but all windows share one lane.
void JobOwner::on_repeated_result(const NodeId& from) {
  for (auto& [key, window] : dispatcher_.all()) {
    if (key.node == from) window.reach.on_repeated_result();
  }
}

// The consumer's own messages still arrive and renew the lease, so these jobs would never lapse.
void JobOwner::lose_undelivered(Turn& turn, const Window& window) {
  std::set<std::uint64_t> numbers;
  for (const auto& [number, active] : active_) {
    if (active.window == &window && active.stage == Stage::kSent &&
        !has_arrived(active.item, window)) {
      numbers.insert(number);
    }
  }
  for (const auto number : numbers) lose(turn, number, Proof::kNone);
}

std::string JobOwner::why_undelivered(std::uint64_t number) const {
  const auto at = active_.find(number);
  if (at == active_.end()) return {};
  const Active& active = at->second;
  if (active.stage != Stage::kSent || has_arrived(active.item, *active.window)) return {};
  return why_unreached(*active.window);
}

JobOwner::Unreached JobOwner::unreached_consumers(const LaneSet& lane_set) const {
  const Window* worst = nullptr;
  bool all = true;
  for (const Window* window : dispatcher_.windows_for(lane_set)) {
    const NodeId& node = window->key.node;
    if (window->share->most == 0 || nodes_.at(node).away) continue;
    const auto status = node == config_.self ? ReachStatus::kGood : reach_status(*window);
    if (status == ReachStatus::kGood) {
      all = false;
    } else if (worst == nullptr || status > reach_status(*worst)) {
      worst = window;
    }
  }
  return worst == nullptr ? Unreached{} : Unreached{why_unreached(*worst), all};
}

}  // namespace headrace::job
