// JobTransfer: the standing (permanent) hand-over of a node that keeps its jobs at another owner,
// such as a replica set. The node is not leaving, and any job that arrives later moves on as well.
#include "core/engine/job_transfer.h"
#include "core/job/limited.h"

namespace headrace {

void JobTransfer::keep_jobs_at(const NodeId& owner) {
  if (owner == standing_.owner) return;
  standing_ = {.owner = owner, .is_new = owner != where().last_heir(self_)};
  for (const StayingIds& ids : where().staying_ids())
    standing_.is_new |= ids.holder == self_ && ids.at == owner && ids.hashes.empty();
  reconsider();
}

void JobTransfer::await_jobs_of(Turn& turn, const NodeId& set) {
  // Only a full table of shared records refuses this, and adds must not fail for that.
  waits_.begin_or_warn(turn, set);
  inquiries_.begin(turn, set);
  reconsider();
}

std::optional<OrderWait::Stage> JobTransfer::awaited_by_set() const {
  return waits_.stage(standing_.owner, self_);
}

// While the owner is offline, jobs wait here, because they must not overtake that owner's jobs.
NodeId JobTransfer::standing_heir() const {
  const NodeId& owner = standing_.owner;
  if (owner.is_zero() || where().is_retired(owner) || where().is_leaving(owner)) return {};
  return owner;
}

// The owner needs the queues before their jobs.
void JobTransfer::prepare_standing(Turn& turn) {
  constexpr Millis kLookAgain{50};
  const auto& conditions = parts_.relay.conditions();
  const NodeId owner = standing_heir();
  const bool may_send = where().is_there(owner) && conditions.view && !conditions.held;
  if (may_send && !standing_.shared) {
    if (standing_.records == 0) {
      if (owes_ids()) static_cast<void>(parts_.where.set_staying_ids({self_, owner}));
      // The record tells all nodes that jobs move, so that their lookups ask every owner.
      if (!leaving_) static_cast<void>(parts_.where.set_heir(owner, false));
      standing_.records = parts_.settings.table().top();
    }
    standing_.shared = parts_.settings.share_with(turn.mono, owner, standing_.records);
    if (standing_.shared) standing_.shared_at = turn.mono;
    if (!standing_.shared) plan_at_ = std::min(plan_at_, turn.mono + kLookAgain);
  }
  standing_.set_is_there =
      may_send && standing_.shared && where().is_set(owner) && where().may_inherit(owner);
}

bool JobTransfer::is_standing(const Aim& aim) const {
  return aim.purpose == Purpose::kBequest && !has_heir();
}

// New adds wait for the standing hand-over, so a long run must not delay it. The waiting jobs
// leave once the owner knows which slots and unique keys the running jobs hold.
bool JobTransfer::may_pass_runs(const Now& now, Route& route) {
  constexpr Millis kRecalledWithin{1'000};  // Prefetched jobs come back and keep their positions.
  constexpr Millis kLookAtHold{50};
  // A job that had to run again could not go ahead of jobs that have gone ahead themselves.
  if (!is_standing(route.aim) || awaited_by_set()) return false;
  route.passes_at = std::min<MonoTime>(route.passes_at, now.mono + kRecalledWithin);
  if (now.mono >= route.passes_at && !holds_.cover(now, *route.queue, route.aim.to))
    route.passes_at = now.mono + kLookAtHold;
  if (now.mono < route.passes_at) {
    send_at_ = std::min(send_at_, route.passes_at);
    return false;
  }
  route.passed_runs = std::max(route.passed_runs, route.queue->running);
  return true;
}

// --- What follows the jobs.

void JobTransfer::aim_mover() {
  if (parts_.is_set) {
    const NodeId to = leaves_to();
    const bool takes_failures = !to.is_zero() && where().takes_whole_stores(to);
    return mover_.aim_at(
        {.node = to, .takes_failures = takes_failures, .stores_facts = where().stores_facts(to)});
  }
  const NodeId owner = standing_heir();
  if (!where().is_set(owner)) return mover_.aim_at({});
  const bool takes_all = where().takes_whole_stores(owner);
  mover_.aim_at({.node = owner,
                 .takes_failures = takes_all,
                 .takes_events = takes_all,
                 .stores_facts = where().stores_facts(owner)});
}

bool JobTransfer::may_advance_mover() const {
  const NodeId& to = mover_.target().node;
  if (to.is_zero() || read_ != Read::kNone || under_way_.contains(to)) return false;
  return parts_.is_set ? parts_.owner.counts().unfinished == 0
                       : standing_.set_is_there && standing_.jobs_left;
}

// A waiting job takes its key along, so the keys are looked at only after the jobs have left.
bool JobTransfer::keys_must_follow(const Now& now) {
  return parts_.is_set || standing_.jobs_left ? mover_.has_keys(now) : true;
}

// --- How far the hand-over has come.

std::string JobTransfer::first_jobs_here() const {
  if (awaited_by_set()) return {};  // The set itself keeps new jobs from overtaking.
  // A new set begins without records, and would refuse a job for a queue that this node knows.
  if (standing_.is_new && !standing_.shared) return "its queues have not arrived there yet";
  for (const auto& [name, spec] : parts_.owner.queues().all()) {
    const job::Queue& queue = parts_.owner.queue(spec);
    const bool needs_hold =
        job::is_limited(queue) ||
        (!spec.cluster && std::ranges::any_of(parts_.owner.exporter().running_jobs(queue),
                                              [](const auto& run) { return run.key_hash != 0; }));
    const auto left = needs_hold ? queue.unfinished : queue.length();
    // A cluster queue keeps its order through a move of its home.
    if (left == 0 || (spec.cluster && where().home(name).node == self_)) continue;
    const auto route = routes_.find(name);
    if (route != routes_.end() && route->second.caught_up) continue;
    // The home of a queue that is at its max_length may refuse these jobs for any length of time.
    if (spec.cluster && route != routes_.end() && !route->second.trouble.empty()) continue;
    return "queue " + name + " has " + std::to_string(queue.unfinished) + " jobs here, " +
           std::to_string(queue.running) + " of them running";
  }
  return {};
}

JobTransfer::Departure JobTransfer::departure(const Now& now, const job::Queue& queue) const {
  using State = Departure::State;
  constexpr Millis kLongRun{3'000};
  const Home home = queue.spec.cluster ? where().home(queue.spec.name) : Home{};
  if (queue.unfinished == 0 && home.node != self_) return {};
  const auto at = routes_.find(queue.spec.name);
  const Route* route = at != routes_.end() ? &at->second : nullptr;
  const bool passes_runs = route != nullptr && route->passed_runs > 0;
  const bool is_late = standing_.shared && now.mono >= standing_.shared_at + kLongRun;
  if (queue.running > 0 && passes_runs && route->caught_up) return {State::kBehindRuns};
  if (queue.running > 0 && !passes_runs && is_late) return {State::kBehindRuns};
  const bool stands = route == nullptr || !route->trouble.empty();
  const bool to_other = !home.node.is_zero() && home.node != self_ && home.node != standing_.owner;
  if (stands && to_other && is_late) return {State::kStalled};
  return {State::kMoving, stands ? queue.halted : ""};
}

bool JobTransfer::has_handed_over(const NodeId& owner) const {
  return owner == standing_.owner && standing_.done;
}

bool JobTransfer::owes_ids() const {
  return standing_.is_new && !standing_.has_ids && where().is_set(standing_.owner);
}

// The set gets no copy of an unfinished job's ID, because the job could be lost with this disk.
// Returns true while new adds should wait for the IDs. A long history must not make the adds fail.
bool JobTransfer::send_ids_to_set(Turn& turn) {
  constexpr Millis kAddsWaitForIds{5'000}, kNextIdsAfter{20};
  if (!standing_.jobs_left || !standing_.set_is_there || leaving_ || !owes_ids()) return false;
  const NodeId& set = standing_.owner;
  if (standing_.ids_record == 0 && (!where().knows_adds(set) || ids_.advance(turn, set, true))) {
    const StayingIds ids{self_, set, {ids_.unfinished().begin(), ids_.unfinished().end()}};
    static_cast<void>(parts_.where.set_staying_ids(ids.hashes.empty() ? StayingIds{self_} : ids));
    standing_.ids_record = parts_.settings.table().top();
    for (const NodeId& old : where().asked_owners()) {
      const NodeId node = where().successor(old);
      if (node == self_ || node == set || std::ranges::count(where().hosts_of(set), node) > 0)
        continue;
      warn_of_duplicates(turn, where().name_of(node),
                         "has the jobs of a dissolved set, and is not a host of the new set");
    }
  }
  if (standing_.ids_record != 0)
    standing_.has_ids = parts_.settings.share_with(turn.mono, set, standing_.ids_record);
  standing_.ids_awaited_until =
      std::min<MonoTime>(standing_.ids_awaited_until, turn.mono + kAddsWaitForIds);
  send_at_ = std::min<MonoTime>(send_at_, turn.mono + kNextIdsAfter);
  return !standing_.has_ids && turn.mono < standing_.ids_awaited_until;
}

// The set asks until kIdKept after the end of this node's last job.
void JobTransfer::expire_staying_ids(const Now& now) {
  MonoTime& expires = standing_.ids_expire_at;
  for (const StayingIds& ids : where().staying_ids()) {
    if (where().is_retired(ids.holder) || (ids.holder == self_ && now.mono >= expires))
      static_cast<void>(parts_.where.set_staying_ids({ids.holder}));
    if (ids.holder != self_) continue;
    if (!owes_ids() && (ids.at != standing_.owner || parts_.owner.counts().unfinished == 0))
      expires = std::min<MonoTime>(expires, now.mono + job::kIdKept);
    plan_at_ = std::min<MonoTime>(plan_at_, now.mono + std::chrono::minutes{1});
  }
}

bool JobTransfer::end_first_hand_over(Turn& turn) {
  if (standing_.done) send_ids_to_set(turn);
  if (standing_.done || standing_.owner.is_zero()) return false;
  standing_.awaited.clear();
  if (!standing_heir().is_zero() && !standing_.jobs_left) standing_.awaited = first_jobs_here();
  if (standing_.awaited.empty() && !std::exchange(standing_.jobs_left, true)) send_at_ = turn.mono;
  if (standing_.jobs_left) {
    aim_mover();
    standing_.awaited = mover_.what_precedes_adds(turn);
    if (send_ids_to_set(turn)) standing_.awaited = "the IDs of its finished jobs are still here";
  }
  standing_.done = standing_.awaited.empty();
  return standing_.done;
}

}  // namespace headrace
