// JobTransfer: the calls that move a queue, and the calls that hand over a node's jobs.
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/engine/job_transfer.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

using Move = Headway::Move;

Error no_room_at(const std::string& node, const std::string& queue) {
  return {Code::kFull, "queue " + queue + " stays at its home, because the disk of node " + node +
                           " is full: free some space there, or move the queue to another node"};
}

Error jobs_are_away(const std::string& node, const std::string& queue, const std::string& home) {
  return {Code::kUnreachable, "the move of queue " + queue +
                                  " cannot be undone now, because node " + node +
                                  " may have some of its jobs and is offline: start that node, or "
                                  "continue without its jobs by running `headrace queue move " +
                                  queue + " " + home + " --force`"};
}

std::string move_is_open(const std::string& queue, const std::string& home) {
  return "queue " + queue + " is moving here with its unique keys, and its home " + home +
         " is offline: start that node, or choose a home with `headrace queue move " + queue +
         " NODE --force`";
}

// The old home may have ended the move, and lost contact before this node learned of that. The
// successor would then become a home without the keys. Returns "" if no such move is open.
std::string awaited_end_of_move(const Now& now, const job::JobOwner& owner,
                                const PlacementTable& where, const NodeId& self) {
  for (const auto& [name, spec] : owner.queues().all()) {
    const Home home = spec.cluster ? where.home(name) : Home{};
    if (home.next == self && !owner.exporter().pack_keys(now, name, "", UINT64_MAX).empty())
      return move_is_open(name, home.name);
  }
  return "";
}

}  // namespace

// For a queue that gets the scope `cluster`. If the queue has an earlier home online, that stays.
Result<void> JobTransfer::give_home(const std::string& queue) {
  const Home home = where().home(queue);
  if (where().is_there(home.node)) return {};
  return parts_.where.set_home(
      queue, {.node = self_, .forces = home.node.is_zero() ? 0 : home.forces + 1});
}

Result<Headway> JobTransfer::move(const call::MoveQueue& call) {
  using Step = call::MoveQueue::Step;
  const job::QueueSpec* queue = parts_.owner.queues().find(call.name);
  if (queue == nullptr) return fail(job::no_such_queue(call.name));
  if (!queue->cluster) {
    return fail(
        Code::kInvalid,
        "queue " + call.name +
            " cannot be moved, because it is not a cluster queue: set its scope to cluster");
  }
  if (call.step == Step::kCancel) return cancel_move(call.name);
  Home home = where().home(call.name);
  const bool at_rest = home.node == self_ && home.next.is_zero();
  if (call.step == Step::kFollow && at_rest && call.to != self_) {
    if (where().is_full(call.to)) return fail(no_room_at(where().name_of(call.to), call.name));
    return Headway{"its move was cancelled, and its home is node " + home.name, self_, 0,
                   Move::kUndone};
  }
  const bool arrived = home.node == call.to && home.next.is_zero();
  if (const NodeId used = where().used_by(call.to); !arrived && !used.is_zero()) {
    return fail(Code::kInvalid, "queue " + call.name + " cannot move to node " +
                                    where().name_of(call.to) + ", which keeps its jobs at " +
                                    where().name_of(used) + ": move the queue to " +
                                    where().name_of(used) + " instead");
  }
  if (auto good = check_batch(call.to); !good && !arrived && !call.force) return fail(good.error());
  Result<void> changed;
  if (!arrived && (call.force || (at_rest && !home.waits))) {
    if (call.to != self_ && where().is_full(call.to))
      return fail(no_room_at(where().name_of(call.to), call.name));
    if (call.to == self_ ? leaving_.has_value() : !where().may_inherit(call.to)) {
      return Headway{"node " + where().name_of(call.to) + " is offline or is leaving", self_, 0,
                     Move::kNone};
    }
    changed = begin_move(*queue, home, call);
  } else if (call.step == Step::kBegin && call.to == self_ && may_undo(home) && !leaving_) {
    changed = undo_move(call.name, home);  // Saves moving the queue there and back.
  }
  if (!changed) return fail(changed.error());
  home = where().home(call.name);
  if (home.node == call.to && home.node == self_ && home.next.is_zero()) return Headway{{}, self_};
  const auto& halted = parts_.owner.queue(*queue).halted;
  const bool under_way = home.next == call.to || (home.node == call.to && home.next.is_zero());
  return Headway{halted.empty() ? "its move is starting" : halted, home.node, 0,
                 under_way ? Move::kUnderWay : Move::kNone};
}

Result<void> JobTransfer::begin_move(const job::QueueSpec& queue, const Home& home,
                                     const call::MoveQueue& call) {
  bequeathed_.erase(queue.name);
  if (!call.force) {
    return parts_.where.set_home(
        queue.name, {.node = self_, .next = call.to, .forces = home.forces, .untouched = true});
  }
  // Whatever the queue's type, the last home may have started jobs with keys.
  return parts_.where.set_home(queue.name, {.node = call.to,
                                            .forces = home.forces + 1,
                                            .waits = !home.node.is_zero() && home.node != call.to});
}

Result<Headway> JobTransfer::cancel_move(const std::string& queue) {
  Home home = where().home(queue);
  auto state = Move::kNone;
  if (home.node == self_ && !home.next.is_zero() && home.undo_rank == 0) {
    if (leaving_ && home.next == leaving_->heir) {
      return fail(Code::kInvalid,
                  "queue " + queue + " is moving because node " + home.name +
                      " is handing over its jobs: interrupt that hand-over instead");
    }
    if (!may_undo(home)) return fail(jobs_are_away(where().name_of(home.next), queue, home.name));
    if (auto undone = undo_move(queue, home); !undone) return fail(undone.error());
    home = where().home(queue);
    state = Move::kUndone;
  }
  if (home.undo_rank != 0) {
    if (home.next == self_ && !where().is_there(home.node))
      return fail(jobs_are_away(home.name, queue, where().name_of(self_)));
    return Headway{"its jobs are coming back from node " + home.name, home.next, 0, Move::kUndone};
  }
  if (home.node == self_ || home.node.is_zero()) return Headway{{}, self_, 0, state};
  return Headway{"its home is node " + home.name, home.node, 0, Move::kNone};
}

bool JobTransfer::may_undo(const Home& home) const {
  return home.node == self_ && !home.next.is_zero() && home.undo_rank == 0 &&
         (home.untouched || where().is_there(home.next));
}

// If jobs may have left, the move is reversed: its target becomes a home that is moving the queue
// here. Such a home starts no job, sends all of its jobs, and records when it is done.
Result<void> JobTransfer::undo_move(const std::string& queue, const Home& home) {
  bequeathed_.erase(queue);
  if (home.untouched) return parts_.where.set_home(queue, {.node = self_, .forces = home.forces});
  const auto rank = std::clamp<std::uint64_t>(home.version, 1, job::TransferState::kHighestRank);
  return parts_.where.set_home(queue, {.node = home.next,
                                       .next = self_,
                                       .forces = home.forces,
                                       .undo_rank = static_cast<std::uint32_t>(rank)});
}

Result<Headway> JobTransfer::hand_over(Turn& turn, const call::HandOver& call) {
  reconsider();
  if (call.step == call::HandOver::Step::kStay) {
    attempt_.reset();
    leaving_.reset();
    if (where().has_begun_to_leave(self_)) static_cast<void>(parts_.where.stay());
    return Headway{};
  }
  if (!leaving_) {
    leaving_.emplace(Leaving{});
    handed_over_ = 0;
  }
  if (!attempt_) {
    attempt_.emplace(Attempt{.first_late = parts_.owner.next_number()});
    waits_.on_new_attempt();
    ids_.reset();
  }
  attempt_->drains = call.step == call::HandOver::Step::kGo;
  attempt_->holds_adds = false;
  return leave_on(turn, call).map([&](const std::string& awaited) {
    if (!awaited.empty())
      return Headway{fit_text(awaited, limits::kErrorBytes), leaving_->heir,
                     attempt_->progress + ids_.full_pages() + mover_.steps()};
    attempt_.reset();
    return Headway{{}, leaving_->heir, std::exchange(handed_over_, 0)};
  });
}

// A job that was added during the hand-over is progress only while no others can follow it.
// Otherwise steady adds would keep the timeout of a stalled hand-over from firing.
void JobTransfer::count_handed_over(const std::vector<job::JobPtr>& jobs) {
  handed_over_ += jobs.size();
  if (!attempt_) return;
  for (const auto& job : jobs) {
    const bool late = job->number >= attempt_->first_late;
    attempt_->chases |= late;
    if (!late || (attempt_->holds_adds && !attempt_->was_empty)) ++attempt_->progress;
  }
}

// After a failover, the set's node is asked to hand over again. Until then it must start no job,
// because earlier jobs of the same key may be running at the successor.
void JobTransfer::follow_dissolution(Turn& turn) {
  constexpr Millis kResumesWithin{10'000};
  dissolves_ = parts_.is_set && where().has_begun_to_leave(self_);
  if (!dissolves_ || leaving_) return void(resumes_by_ = kNever);
  resumes_by_ = std::min<MonoTime>(resumes_by_, turn.mono + kResumesWithin);
  if (turn.mono < resumes_by_) return void(plan_at_ = std::min(plan_at_, resumes_by_));
  dissolves_ = false;
  static_cast<void>(parts_.where.stay());
}

void JobTransfer::name_heir(call::FindAdds::Found& found) const {
  found.heir = where().last_heir(self_);
  found.heir_version = where().heir_version(self_);
}

// By default, the jobs follow this node's earlier jobs.
NodeId JobTransfer::find_heir(const std::string& wanted) const {
  if (!wanted.empty()) return where().find_heir(wanted);
  if (const NodeId used = standing_heir(); !used.is_zero()) return where().find_heir(used.hex());
  for (const OrderWait& wait : waits_.own()) {
    const NodeId awaited = where().successor(wait.owner);
    if (where().may_inherit(awaited) && where().used_by(awaited) != self_) return awaited;
  }
  return where().find_heir("");
}

// Returns what the hand-over waits for, if there is no successor yet.
Result<std::string> JobTransfer::choose_heir(const Now& now, const call::HandOver& call) {
  // A set repeats its record, which the successor may just have removed for an earlier attempt.
  const auto await_heir = [&]() -> Result<void> {
    if (!parts_.is_set) return {};
    inquiries_.begin(now, leaving_->heir);
    return waits_.begin(leaving_->heir, OrderWait::Stage::kSending);
  };
  if (where().may_inherit(leaving_->heir)) return await_heir().map([] { return std::string(); });
  const NodeId last = leaving_->heir;
  leaving_.emplace(Leaving{find_heir(call.heir)});
  if (leaving_->heir.is_zero()) {
    auto none = "no other node with a data directory" +
                (call.heir.empty() ? "" : " and the name or id " + shown(call.heir)) +
                " can take the jobs: it must be online, not leaving, and have free disk space";
    // The successor of a set must not send the jobs back while the dissolution may go on.
    if (!last.is_zero() && !parts_.is_set) static_cast<void>(parts_.where.set_heir(last, false));
    if (call.step == call::HandOver::Step::kPress) return fail(Code::kUnreachable, std::move(none));
    return none;
  }
  if (const NodeId earlier = parts_.is_set ? waits_.precedes(leaving_->heir) : NodeId{};
      !earlier.is_zero()) {
    leaving_->heir = {};
    return "node " + where().name_of(earlier) + " still has ordered jobs from an earlier attempt";
  }
  if (!dissolves_ && !owing_.all().empty()) {
    leaving_->heir = {};
    return "host " + where().name_of(owing_.all().front().id) +
           " has not delivered its earlier jobs yet";
  }
  // An ordered job that had to run again could no longer go ahead of the later jobs of its key.
  for (const Hold& hold : parts_.is_set && !dissolves_ ? where().holds() : std::vector<Hold>{}) {
    if (hold.at != self_ || std::ranges::none_of(hold.runs, &Hold::Run::grouped)) continue;
    leaving_->heir = {};
    return "an ordered job of queue " + hold.queue + " still runs at node " +
           where().name_of(hold.holder);
  }
  if (auto begun = await_heir(); !begun) return fail(begun.error());
  if (auto set = parts_.where.set_heir(leaving_->heir, true); !set) return fail(set.error());
  leaving_->records = parts_.settings.table().top();
  return "";
}

// Takes the next step of a hand-over. Returns what the hand-over waits for, or "" when it is done.
Result<std::string> JobTransfer::leave_on(Turn& turn, const call::HandOver& call) {
  SharedSettings& settings = parts_.settings;
  if (settings.has_retired_itself(self_) && parts_.owner.counts().unfinished > 0)
    return fail(
        Code::kForbidden,
        "cannot hand over the unfinished jobs: this data directory is a copy of a node that "
        "has retired, so other nodes accept no jobs from it; list the jobs with `headrace job "
        "list`, and add the missing ones at another node");
  if (settings.has_retired_itself(self_))
    return settings.tell_retirement(turn.mono) ? ""
                                               : "no other node has confirmed its retirement yet";
  if (parts_.relay.conditions().held)
    return "it is in a start-up hold, because its data directory may be a copy";
  // Any successor could get a second copy of the jobs of an unreadable batch.
  for (const auto& [to, sent] : under_way_) {
    if (auto good = check_batch(to); !good) return fail(good.error());
  }
  auto left = what_is_left();
  if (left.empty() && call.retire) left = awaited_end_of_move(turn, parts_.owner, where(), self_);
  if (left.empty() && !call.retire && leaving_->heir.is_zero()) return "";
  // The relay's conditions follow the settings later in the turn, so the cause may be gone by now.
  if (!parts_.relay.conditions().view)
    return settings.up_to_date() ? "it has just started" : settings.why_incomplete();
  if (auto none = choose_heir(turn, call); !none || !none->empty()) return none;
  Leaving& leaving = *leaving_;
  // Holding adds does not help while a handler runs, or while events are stalled or wait for a
  // callback. A handler or callback may itself be waiting for an add.
  bool holding_helps = leaving.begun && parts_.owner.counts().active == 0;
  leaving.retires = call.retire;
  aim_mover();
  if (left.empty()) left = what_follows_jobs(turn);
  // Adds would time out while a long history moves.
  const bool has_history = mover_.finished_left(turn) > 0;
  holding_helps &= !has_history;
  // Only this node can tell the waiting nodes that no more jobs follow, so it must not close before.
  if (left.empty() && !parts_.is_set &&
      waits_.stage(self_, leaving.heir) == OrderWait::Stage::kSending)
    left = "it is recording where its ordered jobs are";
  if (call.retire && !has_history && !ids_.advance(turn, leaving.heir)) {
    if (left.empty()) left = "the IDs of its finished jobs are being transferred" + ids_.trouble();
    holding_helps &= !ids_.is_behind();
  }
  if (left.empty() && call.retire) {
    attempt_->was_empty = true;
    left = events_left(turn);
    const bool events_flow = !parts_.relay.streams_idle();
    attempt_->chases |= events_flow;
    holding_helps &= left.empty() || events_flow;
  }
  attempt_->holds_adds = attempt_->chases && holding_helps;
  // The successor needs the queues before their jobs, and finally all other records of this node.
  if (!std::exchange(leaving.emptied, left.empty()) && left.empty())
    leaving.records = settings.table().top();
  if (!settings.share_with(turn.mono, leaving.heir, leaving.records))
    return "node " + where().name_of(leaving.heir) + " has not received all cluster settings yet";
  leaving.begun = true;
  if (call.step == call::HandOver::Step::kPress) parts_.owner.exporter().revoke_runs(turn);
  if (!left.empty() || !call.retire) return left;
  const auto lost = parts_.owner.exporter().finished(turn).kept;
  return parts_.where.retire(leaving.heir, parts_.relay.receipts(), lost).map([] {
    return std::string("it is retiring");
  });
}

std::string JobTransfer::what_is_left() const {
  for (const auto& [name, spec] : parts_.owner.queues().all()) {
    const job::Queue& queue = parts_.owner.queue(spec);
    const Home home = spec.cluster ? where().home(name) : Home{};
    // The old home of an undone move still has the queue's unique keys, so it must await the queue.
    const bool arrives = home.next == self_ && (home.undo_rank != 0 || where().is_there(home.node));
    const bool homes = home.node == self_ || arrives;
    if (queue.unfinished == 0 && !homes) continue;
    return "queue " + name + " has " + std::to_string(queue.unfinished) + " jobs here, " +
           std::to_string(queue.running) + " of them running" +
           (queue.halted.empty() ? "" : ": " + queue.halted);
  }
  // For a moment after a queue is removed, its jobs are counted in none of the others.
  if (parts_.owner.counts().unfinished > 0) return "jobs are being reassigned to other queues";
  if (parts_.owner.admission().has_large_adds()) return "a large batch of jobs is being stored";
  if (!parts_.owner.workflows().facts().unshared().empty() && !heir().is_zero())
    return "the stops of workflows are being sent to another node";
  const bool has_outcomes = !parts_.owner.workflows().unclaimed_keys().empty();
  return has_outcomes && !where().other_owners().empty()
             ? "the outcomes of finished parts are being sent to another node"
             : "";
}

std::string JobTransfer::what_follows_jobs(Turn& turn) {
  const auto trouble = mover_.trouble().empty() ? "" : ": " + mover_.trouble();
  if (!has_heir() || keys_must_follow(turn))
    return "its unique keys are being transferred" + trouble;
  const auto jobs = mover_.finished_left(turn);
  return jobs > 0 ? count_of(jobs, "finished job") + " must follow" + trouble : "";
}

std::string JobTransfer::events_left(const Now& now) const {
  const auto outbox = parts_.relay.info(now.mono);
  for (const auto& one : outbox.destinations) {
    if (one.pending + one.dead == 0) continue;
    return std::to_string(one.pending + one.dead) + " durable events are kept for " + one.label() +
           (one.why.empty() ? "" : " (" + one.why + ")") + "; `headrace outbox " +
           (one.pending > 0 ? "drop" : "discard") + "` deletes them";
  }
  if (outbox.unmatched > 0) {
    return std::to_string(outbox.unmatched) +
           " durable events are kept until a registration matches; `headrace outbox drop "
           "'>/unmatched'` deletes them";
  }
  return outbox.unrouted > 0 ? "durable events are not routed yet" : "";
}

}  // namespace headrace
