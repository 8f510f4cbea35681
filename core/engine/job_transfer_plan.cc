// JobTransfer: decides from the records and the live members where the jobs of each queue go.
#include "core/engine/job_transfer.h"
#include "core/job/limited.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

constexpr Millis kFencedFor{5000};  // Then a dispatch tests whether the consumer still objects.
constexpr Millis kPlanAgain{1000};
constexpr Millis kLookAtWaits{100};  // How often a move checks the runs that it waits for.
constexpr const char* kOfflineRemedy =
    ", which is offline: to continue without that node, "
    "move the queue with --force (Python: force=True)";

}  // namespace

void JobTransfer::on_queues_changed() {
  reconsider();
  std::map<std::string, job::QueueSpec::Shape> shapes;
  for (const auto& [name, queue] : parts_.owner.queues().all()) shapes.emplace(name, queue.shape);
  if (std::exchange(shapes_, shapes) == shapes) return;
  routes_.clear();  // The queues may now contain other jobs.
  if (read_ == Read::kUnderWay) read_ = Read::kOutdated;
}

void JobTransfer::on_fence(const Now& now, const job::Fence& fence) {
  if (parts_.owner.queues().find(fence.queue) == nullptr) return;
  Until& fenced = fenced_[fence.queue];
  // One consumer must not lift the fence of another.
  if (fence.number < fenced.version && now.mono < fenced.time) return;
  fenced = {fence.number, now.mono + kFencedFor};
  reconsider();
}

// A queue that was moved by force dispatches at once while none of its jobs is under a limit.
// Returns true if such a queue has since received a job that is under a limit.
bool JobTransfer::must_await_leases(const Now& now) {
  return std::ranges::any_of(leases_, [&](const auto& one) {
    const auto* spec = now.mono < one.second.time ? parts_.owner.queues().find(one.first) : nullptr;
    if (spec == nullptr) return false;
    const job::Queue& queue = parts_.owner.queue(*spec);
    return queue.halted.empty() && job::is_limited(queue);
  });
}

void JobTransfer::plan(Turn& turn) {
  const auto& conditions = parts_.relay.conditions();
  const bool may_write = conditions.view && !conditions.held;
  if (turn.mono >= plan_at_) inquiries_.reconsider();
  inquiries_.advance(turn, may_write);
  if (turn.mono < plan_at_ && !must_await_leases(turn)) return;
  if (!conditions.held) settle_unanswered(turn);
  // A stream that is damaged or whose target has retired reports nothing, so it must be looked at.
  plan_at_ = under_way_.empty() ? kNever : turn.mono + kPlanAgain;
  // If the record cannot be written, other nodes learn of a full disk from refused batches.
  if (may_write && where().is_full(self_) == conditions.room)
    static_cast<void>(parts_.where.set_full(!conditions.room));
  if (may_write && !parts_.is_set) review_owed_work(turn);
  prepare_standing(turn);
  if (may_write) expire_staying_ids(turn);
  follow_dissolution(turn);
  aim_mover();
  const auto is_sending_to = [this](const NodeId& to) {
    return under_way_.contains(to) ||
           (read_ == Read::kUnderWay && routes_.at(served_).aim.to == to);
  };
  plan_at_ = std::min(plan_at_, owing_.plan(turn));
  for (const NodeId& owner : may_write ? owing_.awaited_owners() : std::set<NodeId>{}) {
    // If the record cannot be written, the host goes on waiting itself.
    if (!where().find_wait(self_, owner))
      static_cast<void>(waits_.begin(owner, OrderWait::Stage::kAllQueues));
  }
  plan_at_ = std::min(plan_at_, waits_.plan(turn, {may_write, dissolves_, standing_heir(),
                                                   owed_.is_owed(), is_sending_to}));
  plan_at_ = std::min(plan_at_, places_.plan(turn, waits_.own(), may_write));
  plan_at_ = std::min(plan_at_, holds_.plan(turn, heir(), may_write));
  for (const auto& [name, queue] : parts_.owner.queues().all()) follow(turn, queue);
}

void JobTransfer::follow(Turn& turn, const job::QueueSpec& queue) {
  const Home home = queue.cluster ? mend_home(turn, queue) : Home{};
  if (!home.node.is_zero())
    parts_.intake.on_home(turn, queue.name, {home.node, home.version, true});
  Aim aim = aim_of(turn, queue, home);
  const auto batch = check_batch(aim.to);
  auto trouble = batch ? awaited(queue, home) : batch.error().message;
  auto at = routes_.find(queue.name);
  // Jobs change position here while the target accepts nothing, so the route is rebuilt afterwards.
  const bool reaches = where().takes_jobs(aim.to);
  if (at != routes_.end() &&
      (at->second.aim.to != aim.to || at->second.aim.purpose != aim.purpose || !reaches)) {
    routes_.erase(at);
    if (read_ == Read::kUnderWay && served_ == queue.name) read_ = Read::kOutdated;
  }
  if (reaches) {
    const auto end = aim.purpose == Purpose::kMove ? parts_.owner.next_number() : UINT64_MAX;
    at = routes_.try_emplace(queue.name, Route{aim, &parts_.owner.queue(queue), end}).first;
    const auto& conditions = parts_.relay.conditions();
    const bool owner_is_ready = standing_.shared && awaited_by_set() != OrderWait::Stage::kSending;
    at->second.open = trouble.empty() && conditions.view && !conditions.held &&
                      (owner_is_ready || !is_standing(aim));
    if (trouble.empty()) trouble = at->second.trouble;
  } else if (trouble.empty() && where().is_there(aim.to)) {
    trouble = "the disk of node " + where().name_of(aim.to) + " is full";
  }
  if (!trouble.empty()) aim.halt += (aim.halt.empty() ? "" : "; ") + trouble;
  parts_.owner.exporter().set_departing(queue,
                                        !aim.to.is_zero() || (home.node == self_ && home.gathers));
  parts_.owner.exporter().halt(turn, queue, fit_text(aim.halt, limits::kErrorBytes), home.version);
}

void JobTransfer::set_home(Turn& turn, const std::string& queue, const Home& home) {
  const auto set = parts_.where.set_home(queue, home);
  plan_at_ = std::min(plan_at_, set ? turn.mono : turn.mono + kPlanAgain);
}

// Makes the changes to the queue's home record for which this node is responsible.
Home JobTransfer::mend_home(Turn& turn, const job::QueueSpec& queue) {
  Home home = where().home(queue.name);
  const auto& conditions = parts_.relay.conditions();
  if (!conditions.view || conditions.held || where().successor(home.node) != self_) return home;
  // After a forced move, the jobs of the old home may still be running until their leases end.
  if (home.waits) {
    Until& leases = leases_[queue.name];
    if (leases.version != home.version)
      leases = {home.version, turn.mono + job::place_is_kept_for(queue.lease)};
    if (turn.mono < leases.time) {
      plan_at_ = std::min(plan_at_, leases.time);
      return home;
    }
  }
  const bool moves =
      !home.next.is_zero() && home.next != self_ && !parts_.settings.is_retired(home.next);
  if (moves && home.node == self_ && move_has_failed(queue.name, home)) {
    plan_at_ = std::min(plan_at_, undo_move(queue.name, home) ? turn.mono : turn.mono + kPlanAgain);
    return where().home(queue.name);
  }
  Home mended{.node = self_, .forces = home.forces};
  if (moves) {
    mended.next = home.next;
    mended.untouched = home.untouched;
    mended.undo_rank = home.undo_rank;
    if (home.node == self_) mended.first_late = home.first_late;
  } else if (where().may_inherit(heir())) {
    mended.next = heir();
    mended.untouched = true;
    bequeathed_.insert(queue.name);
  } else {
    bequeathed_.erase(queue.name);
  }
  if (const job::Queue& here = parts_.owner.queue(queue); mended.untouched && here.running > 0) {
    // A run that waits for a job at another node would keep the move from ever beginning.
    mended.gathers = parts_.owner.exporter().awaits_absent_job(here);
    plan_at_ = std::min(plan_at_, turn.mono + kLookAtWaits);
  }
  if (home.node == self_ && home.next == mended.next && home.gathers == mended.gathers &&
      !home.waits)
    return home;
  set_home(turn, queue.name, mended);
  return where().home(queue.name);
}

// A move fails if its target is full, or if its hand-over has failed or has a new successor.
bool JobTransfer::move_has_failed(const std::string& queue, const Home& home) const {
  if (!may_undo(home)) return false;
  const bool abandoned = leaving_ ? !leaving_->heir.is_zero() && leaving_->heir != home.next
                                  : standing_heir() != home.next;
  return where().is_full(home.next) || (abandoned && bequeathed_.contains(queue));
}

JobTransfer::Aim JobTransfer::aim_of(const Now& now, const job::QueueSpec& queue,
                                     const Home& home) {
  if (parts_.settings.has_retired_itself(self_)) return {"its owner has retired"};
  if (dissolves_ && !has_heir() && (!queue.cluster || (home.node == self_ && home.next.is_zero())))
    return {"its replica set is being dissolved"};
  if (home.node == self_) return aim_at_home(now, queue, home);
  const auto its_home = "node " + home.name + ", the home of queue " + queue.name;
  if (home.next == self_ && !home.gathers) {
    return {"queue " + queue.name + (home.undo_rank != 0 ? " moves back here" : " moves here") +
            " from node " + home.name + (where().is_there(home.node) ? "" : kOfflineRemedy)};
  }
  // A move can wait for a long run at the home, while this node's adds wait for its jobs to leave.
  const bool precedes_queue = !has_heir() && !home.next.is_zero() && home.next == standing_heir();
  if (!precedes_queue &&
      (!heir().is_zero() ? where().takes_jobs(home.node) : where().is_there(home.node))) {
    if (home.takes_jobs_in()) return {"its jobs are being sent to " + its_home, home.node};
    return {"queue " + queue.name + " moves to node " + where().name_of(home.next)};
  }
  if (!heir().is_zero())
    return {"its owner is handing over to node " + where().name_of(heir()), heir(),
            Purpose::kBequest};
  if (!queue.cluster) return {};
  if (home.node.is_zero())
    return {"queue " + queue.name + " has no home node: run `headrace queue move " + queue.name +
            " NODE --force`"};
  return {its_home + ", is offline", home.node};
}

JobTransfer::Aim JobTransfer::aim_at_home(const Now& now, const job::QueueSpec& queue,
                                          const Home& home) {
  const auto named = "queue " + queue.name;
  if (!parts_.relay.conditions().view) return {"the home of " + named + " has just started"};
  if (home.waits && job::is_limited(parts_.owner.queue(queue)))
    return {named +
            " was moved by force, and is waiting for the leases of its previous home to expire"};
  if (home.gathers) {
    return {
        named + " moves to node " + where().name_of(home.next) +
        " when its running jobs have finished, and one of them waits for a job at another node"};
  }
  if (!home.next.is_zero()) {
    return {
        named + " moves to node " + where().name_of(home.next) +
            (where().is_there(home.next) ? " when its running jobs have finished" : kOfflineRemedy),
        home.next, Purpose::kMove};
  }
  const auto at = fenced_.find(queue.name);
  if (at == fenced_.end() || at->second.version <= home.version || at->second.time <= now.mono)
    return {};
  plan_at_ = std::min(plan_at_, at->second.time);
  return {"a consumer reports that " + named + " has a newer home node"};
}

// A batch in flight blocks the jobs after it, unless their order is abandoned anyway.
std::string JobTransfer::awaited(const job::QueueSpec& queue, const Home& home) const {
  for (const auto& [to, sent] : under_way_) {
    const bool in_order = sent.label.purpose == Purpose::kBequest
                              ? to == heir()
                              : queue.cluster && sent.label.forces == home.forces;
    if (sent.label.queue != queue.name || !in_order) continue;
    const auto why = parts_.relay.transfers_to(to).why();
    return std::to_string(sent.jobs.size()) + " jobs are on their way to node " +
           where().name_of(to) + (why.empty() ? "" : " (" + why + ")");
  }
  return {};
}

}  // namespace headrace
