#include "core/engine/workflow/workflow_service.h"

#include <algorithm>

#include "core/job/owner/views/workflow_view.h"
#include "core/store/meta.h"

namespace headrace {
namespace {

constexpr Millis kAskPeersFor{10'000};
constexpr Millis kMayMissFactsAfter{2'000};

}  // namespace

void WorkflowService::open() {
  OtherOwners& owners = *this;
  spreader_.emplace(turn_, table().facts(), owners, calls_);
  courier_.emplace(turn_, table(), *spreader_, owners, calls_);
  auditor_.emplace(turn_, table(), owners, calls_);
  hold_workflows();
}

void WorkflowService::on_member(const NodeId& member, bool has_returned) {
  // A store that has joined during this owner's absence was not in list() when the hold began.
  const bool is_store = parts_.job_transfer->where().is_there(member) && member != node_.config.id;
  spreader_->on_member(member, has_returned && is_store && !table().empty());
}

void WorkflowService::held_up(Nanos duration) { was_paused_ |= duration >= kMayMissFactsAfter; }

// A workflow may have been stopped during this owner's absence, and its jobs must not start first.
void WorkflowService::hold_workflows() {
  if (table().empty()) return;
  for (const NodeId& owner : list()) spreader_->on_member(owner, true);
  held_until_ = turn_.mono + kAskPeersFor;
  parts_.owner->hold_workflows(turn_, true);
}

void WorkflowService::follow_facts() {
  table().facts().conditions.jobs_travel = node_.jobs_travel;
  spreader_->set_successor(parts_.job_transfer->leaves_to());
  if (std::exchange(was_paused_, false)) hold_workflows();
  if (!parts_.relay->conditions().held) spreader_->end_turn();
  // The time limit keeps an offline owner from halting all workflows here.
  if (held_until_ == kNever || (turn_.mono < held_until_ && spreader_->awaits_lists())) return;
  held_until_ = kNever;
  parts_.owner->hold_workflows(turn_, false);
}

// A store that may be an outdated copy must neither erase outcomes nor judge its parents.
bool WorkflowService::may_exchange() const {
  const auto& conditions = parts_.relay->conditions();
  return conditions.view && !conditions.held;
}

void WorkflowService::end_turn() {
  if (!may_exchange()) return;
  courier_->end_turn(parts_.job_transfer->leaves_to());
  auditor_->end_turn();
  if (!parts_.room || retired_owners_ == settings_.retired().size()) return;
  retired_owners_ = settings_.retired().size();
  table().facts().merge_marks(turn_, [this](const NodeId& id) { return settings_.is_retired(id); });
}

MonoTime WorkflowService::next_timer() const {
  if (parts_.relay->conditions().held) return held_until_;
  return std::min(
      {held_until_, spreader_->next_timer(),
       may_exchange() ? std::min(courier_->next_timer(), auditor_->next_timer()) : kNever});
}

void WorkflowService::metrics(MetricList& out) const {
  out.gauge("headrace_workflow_parents_waiting", table().waiting_parents(),
            "Jobs that this node owns and that wait for their parts.");
  out.gauge("headrace_workflow_parents_stuck", table().stuck_keys().size(),
            "Jobs that this node owns and that wait for parts which no owner has.");
  out.gauge("headrace_workflow_outcomes_unclaimed", table().unclaimed_outcomes(),
            "Outcomes of parts at this node whose parent is not here.");
  out.gauge("headrace_workflow_facts", table().facts().all().size(),
            "Stops of workflows, and decisions on their roots, that this node still stores.");
  out.counter("headrace_workflow_outcomes_erased_total", auditor_->erased_outcomes(),
              "Outcomes that were erased because no owner had their parent.");
}

// --- Calls that arrive.

void WorkflowService::serve(Ticket ticket, call::ReadParts& call) {
  // The numbers of jobs count up, and the parts of a workflow may have any topic.
  const Caller& caller = pending_calls_.at(ticket).caller;
  if (is_worker(caller.identity) &&
      !(caller.leaf && parts_.owner->queries().is_dispatched_to(call.number, caller.node))) {
    return router_.close_call(
        ticket, role_refusal(*caller.identity, "read the parts of a job that it does not run"));
  }
  job::read_parts(turn_, table(), call, [this, ticket](Turn& later, Result<Bytes> page) {
    router_.close_call(ticket, std::move(page), later.visible());
  });
}

void WorkflowService::serve(Ticket ticket, call::FindWaits& call) {
  call::FindWaits::Found found;
  for (const JobId& key : call.keys) {
    auto& holding = found.holdings.emplace_back();
    const auto* entry = table().find(key);
    if (entry == nullptr) continue;
    holding.has_parent = !entry->parents.empty();
    holding.parts = entry->unfinished_parts +
                    (table().unclaimed_keys().contains(key) ? entry->outcomes.size() : 0);
  }
  router_.close_call(ticket, call::to_bytes(std::move(found)));
}

void WorkflowService::serve(Ticket ticket, call::PutOutcomes& call) {
  call::PutOutcomes::Rows rows;
  const auto good = call::from_bytes(call.rows, rows)
                        ? check_outcomes(rows)
                        : fail(Code::kProtocol, "the list of outcomes is malformed");
  if (!good) return router_.close_call(ticket, fail(good.error()));
  job::OutcomeRoom::Size size;
  for (const KeyOutcomes& one : rows.by_key) {
    for (const PartOutcome& outcome : one.outcomes)
      size.lasting += outcome.body.size() > job::kResultInStanding ? outcome.body.size() : 0;
  }
  if (auto& room = parts_.owner->outcome_room(); !room.is_ample() && !room.take(turn_.mono, size))
    return router_.close_call(ticket,
                              fail(Code::kFull, "the node's disk has no room for the results"));
  for (const KeyOutcomes& outcomes : rows.by_key) table().receive(outcomes);
  // A repeat needs the sync too, because the first copy may not be on disk yet.
  meta::touch(turn_.batch(Level::kDisk));
  router_.close_call(ticket, Nothing{}, turn_.after(Level::kDisk));
}

void WorkflowService::serve(Ticket ticket, call::ExchangeFacts& call) {
  if (parts_.relay->conditions().held)
    return router_.close_call(ticket, fail(Code::kUnreachable, "the node cannot store facts now"));
  auto reply = call::to_bytes(spreader_->answer(call));
  if (table().facts().all().empty()) return router_.close_call(ticket, std::move(reply));
  meta::touch(turn_.batch(Level::kDisk));
  router_.close_call(ticket, std::move(reply), turn_.after(Level::kDisk));
}

Result<void> WorkflowService::check_outcomes(const call::PutOutcomes::Rows& rows) const {
  if (parts_.relay->conditions().held)
    return fail(Code::kUnreachable, "the node's data directory may be an outdated copy");
  for (const KeyOutcomes& one : rows.by_key) {
    const auto is_valid = [](const PartOutcome& outcome) {
      return outcome.state == JobState::kSucceeded ||
             (is_terminal(outcome.state) && outcome.body.size() <= limits::kErrorBytes);
    };
    if (one.key.is_zero() || !std::ranges::all_of(one.outcomes, is_valid))
      return fail(Code::kProtocol, "the list of outcomes is malformed");
    const auto* entry = table().find(one.key);
    if (parts_.job_transfer->is_leaving() && (entry == nullptr || entry->parents.empty()))
      return fail(Code::kUnreachable, "the node is leaving the cluster");
  }
  return {};
}

// --- The other owners.

bool WorkflowService::is_online(const NodeId& owner) const {
  return parts_.job_transfer->where().is_there(owner) && node_.has_advert(owner);
}

bool WorkflowService::has_left(const NodeId& owner) const {
  const OwnerRole& role = node_.owners.role(owner);
  return owner.is_zero() || settings_.is_retired(owner) ||
         (!node_.is_live(owner) && !role.uses.is_zero() && role.handed_over);
}

}  // namespace headrace
