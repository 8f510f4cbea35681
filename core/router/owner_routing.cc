// Whether a node with a store serves a call itself or sends it to its owner, and how the open calls
// get through a change of the owner.
#include <algorithm>

#include "core/router/call_router.h"
#include "headrace/limits/durable.h"

namespace headrace {

// The one place that decides it. `call` has no addressee.
CallRouter::Route CallRouter::route_of(const Caller& caller, const call::Any& call) const {
  if (const auto* add = std::get_if<call::AddJobs>(&call))
    return add->repeat && has_stored_all(add->jobs) ? Route::kOwnStore : Route::kOwner;
  if (const auto* transaction = std::get_if<call::Transact>(&call)) {
    if (has_local_event(transaction->items)) return Route::kOwnStore;
    if (!transaction->repeat) return Route::kOwner;
    const auto items = read_items(transaction->items, limits::kTransactionItems);
    return items && has_stored_all(items->jobs) ? Route::kOwnStore : Route::kOwner;
  }
  if (std::holds_alternative<call::FindJobs>(call)) return Route::kOwner;
  if (is_schedule_by_hand(call)) return Route::kOwner;
  // Another node asks this one for what any store knows only if its own owner cannot answer.
  if (caller.kind == Caller::Kind::kNode) return Route::kOwnStore;
  if (std::holds_alternative<call::GetJob>(call) || std::holds_alternative<call::WaitJob>(call))
    return looks_in_set_first(job_of(call)) ? Route::kOwnerIfAlive : Route::kOwnStore;
  // The owner must know a new queue before the next add, and callers expect to read their changes.
  const auto* view = std::get_if<call::ViewQueues>(&call);
  const bool of_shared_records = std::holds_alternative<call::ChangeSchedule>(call) ||
                                 std::holds_alternative<call::ViewSchedules>(call) ||
                                 std::holds_alternative<call::ChangeQueue>(call) ||
                                 (view != nullptr && view->part == call::ViewQueues::Part::kQueues);
  // The own store also puts the parts of a large add together.
  return of_shared_records ? Route::kOwnerIfAlive : Route::kOwnStore;
}

// A schedule that a program declares must not wait for a set. The program may be a host that the
// set needs for its quorum. The own store then records the schedule, with the set as its home.
bool CallRouter::is_schedule_by_hand(const call::Any& call) {
  const auto* change = std::get_if<call::ChangeSchedule>(&call);
  return change != nullptr && change->how == call::ChangeSchedule::How::kSet &&
         change->by.kind == DeclaredBy::kPerson;
}

// Such jobs were added before this node had an owner, and may have finished here. A call that also
// has new jobs goes to the owner, so that no new job is acknowledged on this node's disk alone.
bool CallRouter::has_stored_all(const std::vector<NewJob>& jobs) const {
  return !jobs.empty() && std::ranges::all_of(jobs, [this](const NewJob& job) {
    return job.id && store_->has_added_lately(*job.id);
  });
}

// A result must not depend on this node's disk, which may hang. Jobs move only from this store to
// the set. So a lookup may ask the set first once no job is left to move.
bool CallRouter::looks_in_set_first(const JobId& job) const {
  return node_.owners.is_set(owner_choice_.chosen().value_or(NodeId{})) &&
         !has_made(node_.config.id, job) && !store_->has_added_lately(job) &&
         !store_->has_unfinished_jobs();
}

bool CallRouter::goes_to_owner(const Caller& caller, const call::Any& call) const {
  if (!owner_choice_.is_elsewhere()) return false;
  const Route route = route_of(caller, call);
  return route == Route::kOwner || (route == Route::kOwnerIfAlive && owner_is_alive());
}

bool CallRouter::owner_is_alive() const {
  const auto& owner = owner_choice_.chosen();
  const auto* member = owner ? node_.membership.find(*owner) : nullptr;
  return member != nullptr && member->state == MemberState::kAlive && !owner_choice_.is_changing();
}

NodeId CallRouter::owner_of_new_jobs() const {
  const NodeId own = owner_choice_.is_elsewhere() ? NodeId{} : node_.config.id;
  return owner_choice_.next().value_or(owner_choice_.chosen().value_or(own));
}

NodeId CallRouter::choose_owner() { return owner_choice_.choose().value_or(owner_of_new_jobs()); }

void CallRouter::describe_owner(const NodeId& set, Greeting& greeting) {
  const PeerConfig& config = node_.config;
  const NodeId owner = greeting.owner = choose_owner();
  greeting.set_is_gone =
      !set.is_zero() && (used_set().is_gone(set) || owner_choice_.successor_of(set));
  if (owner.is_zero()) return;
  greeting.owner_is_set = node_.owners.is_set(owner);
  greeting.outside_set = node_.owners.is_outside_sets(owner);
  if (owner == config.id) return;
  greeting.owner_name = node_.owners.name_of(owner);
  greeting.hands_over = store_ != nullptr && !store_->has_handed_over(owner);
  // Through other members, a host can still see a set as alive to which it has no link.
  const bool hears_no_primary = config.hosted && config.hosted->id == owner &&
                                config.replicas != nullptr &&
                                config.replicas->view().primary.is_zero();
  greeting.owner_away = greeting.owner_is_set && (hears_no_primary || !node_.is_live(owner));
}

// The jobs that this node has stored must reach the owner before newer jobs do. During a change
// of the owner, the old owner gets only repeats.
bool CallRouter::awaits_hand_over() const {
  const auto& owner = owner_choice_.chosen();
  return store_ != nullptr && owner && !owner_choice_.next() && !store_->has_handed_over(*owner);
}

void CallRouter::review_owner() {
  const NodeId wanted = owner_choice_.wanted();
  const auto before = owner_choice_.chosen();
  const bool was_elsewhere = owner_choice_.is_elsewhere();
  const bool was_changing = owner_choice_.is_changing();
  owner_choice_.review();
  if (wanted != owner_choice_.wanted()) node_.renew_advert();
  if (was_elsewhere && !owner_choice_.is_elsewhere()) return serve_forwarded_calls_here();
  const auto& owner = owner_choice_.chosen();
  if (owner && (owner != before || (was_changing && !owner_choice_.is_changing())))
    on_reachable(*owner);
}

void CallRouter::change_owner() {
  const NodeId old = *owner_choice_.chosen();
  const auto is_open_there = [&](Ticket ticket) {
    const PendingCalls::Entry& call = pending_calls_.at(ticket);
    return call.to.is_zero() && call.changes && call.state == PendingCalls::State::kAsked;
  };
  const bool may_answer =
      node_.is_live(old) && (node_.owners.is_set(old) || !owner_choice_.successor_of(old));
  if (may_answer && std::ranges::any_of(pending_calls_.forwarded(), is_open_there)) return;
  owner_choice_.end_change();
  if (const auto& owner = owner_choice_.chosen()) return on_reachable(*owner);
  serve_forwarded_calls_here();
}

void CallRouter::serve_forwarded_calls_here() {
  for (const auto ticket : pending_calls_.forwarded()) {
    const PendingCalls::Entry* call = pending_calls_.find(ticket);
    if (call == nullptr || !call->to.is_zero() || call->seeks_anew) continue;
    if (call->changes && call->state == PendingCalls::State::kAsked) {
      overdue(ticket);  // The previous owner may have done it.
    } else {
      serve_here(ticket);
    }
  }
}

void CallRouter::serve_here(Ticket ticket) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  const auto question = std::move(call.question);
  pending_calls_.adds().give_up(ticket);
  pending_calls_.count_forwarded(ticket, 0);
  pending_calls_.wait_no_longer(ticket);
  pending_calls_.ask_at(ticket, kNever);
  call.state = PendingCalls::State::kHere;
  call.part.reset();
  call.searched.reset();
  if (auto may = store_->accepts(*question); !may) return close_call(ticket, fail(may.error()));
  store_->serve(ticket, *question);
}

// A set's node comes back at another host, so a call that only the set can answer waits for it.
bool CallRouter::waits_for_set(const PendingCalls::Entry& call) const {
  const bool needs_it =
      call.searched || call.changes || std::holds_alternative<call::FindJobs>(*call.question);
  return needs_it && is_undissolved_set(call.to);
}

bool CallRouter::is_undissolved_set(const NodeId& node) const {
  return node_.owners.is_set(node) && !owner_choice_.successor_of(node);
}

// Empty if the call waits for no set, or if the set seems to be in order.
std::string CallRouter::owner_trouble(const PendingCalls::Entry& call) const {
  if (call.state == PendingCalls::State::kHere) return {};
  const NodeId to = call.to.is_zero() ? owner_choice_.chosen().value_or(NodeId{}) : call.to;
  auto trouble = node_.owners.trouble_of(to);
  const auto& used = owner_choice_.used_set().get();
  if (!trouble.empty() && used && used->id == to && !node_.config.hosted) {
    trouble += "; node " + node_.config.name +
               " is no host, and uses its own disk alone if you start it with --owner " +
               node_.config.name;
  }
  if (!trouble.empty() || !call.to.is_zero()) return trouble;
  if (owner_choice_.awaits_name()) {
    return "the owner " + node_.config.owner +
           " was not found: check that a node with a data directory or a replica set has this name "
           "or ID, and that it runs in the same cluster";
  }
  if (call::adds(*call.question) && node_.is_live(to) && awaits_hand_over()) {
    return "node " + node_.config.name + " must first hand its earlier jobs over to " +
           node_.owners.name_of(to) + ": " + store_->why_not_handed_over();
  }
  return {};
}

}  // namespace headrace
