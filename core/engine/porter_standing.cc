// Porter: the standing hand-over of a node that keeps its jobs at another owner, such as a replica
// set. It has no end, and the node is not leaving: whatever arrives here later moves on as well.
#include "core/engine/porter.h"
#include "core/job/limited.h"

namespace headrace {

void Porter::keep_jobs_at(const NodeId& owner) {
  if (owner == standing_.owner) return;
  standing_ = {.owner = owner};
  reconsider();
}

// While that owner is away the jobs wait here, because they must not overtake those that it has.
NodeId Porter::standing_heir() const {
  const NodeId& owner = standing_.owner;
  if (owner.is_zero() || where().is_retired(owner) || where().is_leaving(owner)) return {};
  return owner;
}

// The owner needs the queues before their jobs.
void Porter::prepare_standing(Turn& turn) {
  constexpr Millis kLookAgain{50};
  const auto& conditions = parts_.relay.conditions();
  if (standing_.shared || !where().is_there(standing_heir()) || !conditions.view || conditions.held)
    return;
  if (standing_.records == 0) {
    // The record tells all nodes that jobs move, so that their lookups ask every owner.
    if (!leaving_) static_cast<void>(parts_.where.set_heir(standing_.owner, false));
    standing_.records = parts_.settings.table().top();
  }
  standing_.shared = parts_.settings.share_with(turn.mono, standing_.owner, standing_.records);
  if (!standing_.shared) plan_at_ = std::min(plan_at_, turn.mono + kLookAgain);
}

bool Porter::is_standing(const Aim& aim) const {
  return aim.purpose == Purpose::kBequest && !has_heir();
}

// New adds wait for the standing hand-over, so a long run must not hold it up. Only an order or a
// limit requires that the waiting jobs stay until the running ones have finished.
bool Porter::may_pass_runs(const Now& now, Route& route) {
  constexpr Millis kRecalledWithin{1'000};  // Prefetched jobs come back and keep their places.
  if (!is_standing(route.aim) || job::is_limited(*route.queue)) return false;
  route.passes_at = std::min<MonoTime>(route.passes_at, now.mono + kRecalledWithin);
  if (now.mono < route.passes_at) {
    send_at_ = std::min(send_at_, route.passes_at);
    return false;
  }
  route.passed_runs = std::max(route.passed_runs, route.queue->running);
  return true;
}

std::string Porter::why_not_handed_over() const {
  if (standing_.done || standing_heir().is_zero()) return {};
  for (const auto& [name, spec] : parts_.owner.queues().all()) {
    const job::Queue& queue = parts_.owner.queue(spec);
    const auto left = job::is_limited(queue) ? queue.unfinished : queue.length();
    // A cluster queue keeps its order through a move of its home.
    if (left == 0 || (spec.cluster && where().home(name).node == self_)) continue;
    // The home of a queue that is at its max_length may refuse these jobs for any length of time.
    const auto route = routes_.find(name);
    if (spec.cluster && route != routes_.end() && !route->second.trouble.empty()) continue;
    return "queue " + name + " has " + std::to_string(queue.unfinished) + " jobs here, " +
           std::to_string(queue.running) + " of them running";
  }
  return {};
}

bool Porter::has_handed_over(const NodeId& owner) const {
  return owner == standing_.owner && standing_.done;
}

bool Porter::end_first_hand_over() {
  if (standing_.done || standing_.owner.is_zero()) return false;
  standing_.done = why_not_handed_over().empty();
  return standing_.done;
}

}  // namespace headrace
