// JobTransfer: the standing (permanent) hand-over of a node that keeps its jobs at another owner,
// such as a replica set. The node is not leaving, and any job that arrives later moves on as well.
#include "core/engine/job_transfer.h"
#include "core/job/limited.h"

namespace headrace {

void JobTransfer::keep_jobs_at(const OwedWorkRecord::Situation& situation) {
  if (owed_.follow(situation)) reconsider();
  const NodeId owner = situation.owner == self_ ? NodeId{} : situation.owner;
  if (owner == standing_.owner) return;
  standing_ = {.owner = owner, .is_new = owner != where().last_heir(self_)};
  for (auto& [queue, route] : routes_) route.caught_up = false;  // A route to a home may be old.
  for (const StayingIds& ids : where().staying_ids())
    // This empty record says that a restart has interrupted the transfer of the IDs.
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
  if (may_send && !standing_.shared && !owed_.must_declare()) {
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
  using Scope = HistoryMover::Scope;
  const NodeId set = where().is_set(standing_heir()) ? standing_heir() : NodeId{};
  const NodeId to = has_heir() ? leaves_to() : set;
  if (to.is_zero()) return mover_.aim_at({});
  const bool takes_store = parts_.is_set || to == set;
  const bool takes_results = has_heir() && leaving_->retires;
  mover_.aim_at({.node = to,
                 .history = takes_results ? Scope::kAll
                            : takes_store ? Scope::kFailures
                                          : Scope::kNothing,
                 .takes_events = to == set,
                 .copies_keys = to != set});
}

bool JobTransfer::may_advance_mover() const {
  const NodeId& to = mover_.target().node;
  if (to.is_zero() || read_ != Read::kNone || under_way_.contains(to)) return false;
  if (!has_heir()) return standing_.set_is_there && standing_.jobs_left;
  const auto jobs = parts_.owner.counts();
  return where().takes_jobs(to) &&
         (jobs.unfinished == 0 || (attempt_ && attempt_->chases && jobs.active == 0));
}

// A waiting job takes its key along, so the keys are looked at only after the jobs have left.
bool JobTransfer::keys_must_follow(const Now& now) {
  return has_heir() || standing_.jobs_left ? mover_.has_keys(now) : true;
}

// --- How far the hand-over has come.

bool JobTransfer::has_first_jobs(const job::QueueSpec& spec) const {
  const job::Queue& queue = parts_.owner.queue(spec);
  const bool needs_hold =
      job::is_limited(queue) ||
      (!spec.cluster && std::ranges::any_of(parts_.owner.exporter().running_jobs(queue),
                                            [](const auto& run) { return run.key_hash != 0; }));
  const auto left = needs_hold ? queue.unfinished : queue.length();
  // A cluster queue keeps its order through a move of its home.
  if (left == 0 || (spec.cluster && where().home(spec.name).node == self_)) return false;
  const auto route = routes_.find(spec.name);
  // The home of a queue that is at its max_length may refuse these jobs for any length of time.
  return route == routes_.end() ||
         !(route->second.caught_up || (spec.cluster && !route->second.trouble.empty()));
}

std::string JobTransfer::first_jobs_here() const {
  if (awaited_by_set()) return {};  // The set itself keeps new jobs from overtaking.
  // A new set begins without records, and would refuse a job for a queue that this node knows.
  if (standing_.is_new && !standing_.shared) return "its queues have not arrived there yet";
  for (const auto& [name, spec] : parts_.owner.queues().all()) {
    if (!has_first_jobs(spec)) continue;
    const job::Queue& queue = parts_.owner.queue(spec);
    return "queue " + name + " has " + std::to_string(queue.unfinished) + " jobs here, " +
           std::to_string(queue.running) + " of them running";
  }
  return {};
}

// The first record must cover the adds that are still being stored here.
void JobTransfer::review_owed_work(const Now& now) {
  constexpr Millis kReviewOwedWorkEvery{100};
  if (!owed_.is_owed()) return owed_.update({}, true);
  plan_at_ = std::min(plan_at_, now.mono + kReviewOwedWorkEvery);
  if (owed_.must_declare() && parts_.owner.admission().has_waiting_adds()) return;
  const auto waits = where().waits();
  std::vector<std::string> queues;
  for (const auto& [name, spec] : parts_.owner.queues().all()) {
    const auto precedes = [&, &queue = spec](const OrderWait& wait) {
      return where().successor(wait.at) == self_ && wait.covers(queue) &&
             where().successor(wait.owner) != standing_.owner;
    };
    const bool has_limited_jobs = job::is_limited(parts_.owner.queue(spec)) && has_first_jobs(spec);
    if (!spec.cluster && (has_limited_jobs || std::ranges::any_of(waits, precedes)))
      queues.push_back(name);
  }
  const bool has_ids = !owes_ids() || (leaving_ && parts_.owner.counts().unfinished == 0);
  owed_.update(std::move(queues), standing_.jobs_left && has_ids && !mover_.has_keys(now));
}

// The set does not keep the order of durable events, or of jobs on their way to another home.
bool JobTransfer::leaves_order_to_set() const {
  const auto has_jobs_for_home = [this](const auto& one) {
    return one.second.cluster && has_first_jobs(one.second);
  };
  return standing_.shared && owed_.is_owed() && mover_.events_left() == 0 &&
         std::ranges::none_of(parts_.owner.queues().all(), has_jobs_for_home);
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

bool JobTransfer::may_forward_adds(const NodeId& owner) const {
  return owner == standing_.owner && (standing_.done || standing_.forwards_adds);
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
  if (standing_.ids_record == 0 && ids_.advance(turn, set, true)) {
    const StayingIds ids{self_, set, {ids_.unfinished().begin(), ids_.unfinished().end()}};
    static_cast<void>(parts_.where.set_staying_ids(ids.hashes.empty() ? StayingIds{self_} : ids));
    standing_.ids_record = parts_.settings.table().top();
    // The set asks the owners that this node's record names, even if this node owes no work.
    const auto record = where().find_owed_work(self_, set);
    for (const AskedOwner& asked : where().asked_owners()) {
      if (record && std::ranges::count(record->asked_owners, asked.owner) > 0) continue;
      const NodeId node = where().successor(asked.owner);
      if (owed_.is_owed() || node == self_ || node == set ||
          std::ranges::count(where().hosts_of(set), node) > 0)
        continue;
      warn_of_duplicates(turn, where().name_of(node),
                         "has earlier jobs of this node, and is not a host of the new set");
    }
  }
  if (standing_.ids_record != 0)
    standing_.has_ids = parts_.settings.share_with(turn.mono, set, standing_.ids_record);
  if (standing_.has_ids) reconsider();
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
  if (standing_.forwards_adds) return standing_.done;
  standing_.forwards_adds = !standing_.done && leaves_order_to_set();
  if (!standing_.done && !standing_.forwards_adds) return false;
  // has_first_jobs() does not let new adds wait for a home that refuses jobs.
  for (const auto& [name, route] : routes_) {
    const job::QueueSpec* spec = parts_.owner.queues().find(name);
    if (spec == nullptr || !spec->cluster || route.trouble.empty()) continue;
    if (const job::Queue& queue = parts_.owner.queue(*spec);
        queue.unfinished > 0 && !queue.groups.empty())
      warn_of_overtaking(
          turn, "the earlier jobs of queue " + name + " do not reach its home: " + route.trouble);
  }
  return true;
}

}  // namespace headrace
