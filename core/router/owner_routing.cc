#include "core/router/owner_routing.h"

#include <algorithm>

#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "core/context/node_advert.h"
#include "core/router/lookup_hint.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

// A schedule that a program declares must not wait for a set. The program may be a host that the
// set needs for its quorum. The own store then records the schedule, with the set as its home.
bool is_schedule_by_hand(const call::Any& call) {
  const auto* change = std::get_if<call::ChangeSchedule>(&call);
  return change != nullptr && change->how == call::ChangeSchedule::How::kSet &&
         change->by.kind == DeclaredBy::kPerson;
}

}  // namespace

void OwnerRouting::open(const StorePort* store, UsedSet::Start start) {
  store_ = store;
  choice_.open(store, std::move(start), node_.turn.mono);
}

void OwnerRouting::on_advert(const NodeId& node, const NodeAdvert& advert) {
  if (choice_.is_elsewhere()) new_durables_.heard(node_.turn.mono, node, advert.durables);
}

bool OwnerRouting::notice_end_of_hand_over() {
  return std::exchange(awaited_hand_over_, awaits_hand_over()) && !awaited_hand_over_;
}

OwnerRouting::Route OwnerRouting::route_of(const Caller& caller, const call::Any& call) const {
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

// Such jobs were added before this node had an owner, and may have finished here. A call that also
// has new jobs goes to the owner, so that no new job is acknowledged on this node's disk alone.
bool OwnerRouting::has_stored_all(const std::vector<NewJob>& jobs) const {
  return !jobs.empty() && std::ranges::all_of(jobs, [this](const NewJob& job) {
    return job.step->distance > 0 || (job.id && store_->has_added_lately(*job.id));
  });
}

// A result must not depend on this node's disk, which may hang. Jobs move only from this store to
// the set. So a lookup may ask the set first once no job is left to move.
bool OwnerRouting::looks_in_set_first(const JobId& job) const {
  return node_.owners.is_set(choice_.chosen().value_or(NodeId{})) &&
         !has_made(node_.config.id, job) && !store_->has_added_lately(job) &&
         !store_->has_unfinished_jobs();
}

bool OwnerRouting::goes_to_owner(const Caller& caller, const call::Any& call) const {
  if (!choice_.is_elsewhere()) return false;
  const Route route = route_of(caller, call);
  return route == Route::kOwner || (route == Route::kOwnerIfAlive && owner_is_alive());
}

bool OwnerRouting::owner_is_alive() const {
  const auto& owner = choice_.chosen();
  const auto* member = owner ? node_.membership.find(*owner) : nullptr;
  return member != nullptr && member->state == MemberState::kAlive && !choice_.is_changing();
}

NodeId OwnerRouting::owner_of_new_jobs() const {
  const NodeId own = choice_.is_elsewhere() ? NodeId{} : node_.config.id;
  return choice_.next().value_or(choice_.chosen().value_or(own));
}

void OwnerRouting::describe_owner(const NodeId& set, Greeting& greeting) {
  const PeerConfig& config = node_.config;
  const NodeId owner = greeting.owner = choice_.choose().value_or(owner_of_new_jobs());
  greeting.set_is_gone =
      !set.is_zero() && (choice_.used_set().is_gone(set) || choice_.successor_of(set));
  if (owner.is_zero()) return;
  greeting.owner_is_set = node_.owners.is_set(owner);
  greeting.outside_set = node_.owners.is_outside_sets(owner);
  if (owner == config.id) return;
  greeting.owner_name = node_.owners.name_of(owner);
  greeting.hands_over = store_ != nullptr && !store_->may_forward_adds(owner);
  // Through other members, a host can still see a set as alive to which it has no link.
  const bool hears_no_primary = config.hosted && config.hosted->id == owner &&
                                config.replicas != nullptr &&
                                config.replicas->view().primary.is_zero();
  greeting.owner_away = greeting.owner_is_set && (hears_no_primary || !node_.is_live(owner));
}

// The jobs that this node has stored must reach the owner before newer jobs do. During a change
// of the owner, the old owner gets only repeats.
bool OwnerRouting::awaits_hand_over() const {
  const auto& owner = choice_.chosen();
  return store_ != nullptr && owner && !choice_.next() && !store_->may_forward_adds(*owner);
}

// A set's node comes back at another host, so a call that only the set can answer waits for it.
bool OwnerRouting::waits_for_set(const PendingCalls::Entry& call) const {
  const bool needs_it =
      call.searched || call.changes || std::holds_alternative<call::FindJobs>(*call.question);
  return needs_it && is_undissolved_set(call.to);
}

bool OwnerRouting::is_undissolved_set(const NodeId& node) const {
  return node_.owners.is_set(node) && !choice_.successor_of(node);
}

std::string OwnerRouting::owner_trouble(const PendingCalls::Entry& call) const {
  if (call.state == PendingCalls::State::kHere) return {};
  const NodeId to = call.to.is_zero() ? choice_.chosen().value_or(NodeId{}) : call.to;
  auto trouble = node_.owners.trouble_of(to);
  const auto& used = choice_.used_set().get();
  if (!trouble.empty() && used && used->id == to && !node_.config.hosted) {
    trouble += "; node " + node_.config.name +
               " is no host, and uses its own disk alone if you start it with --owner " +
               node_.config.name;
  }
  if (!trouble.empty() || !call.to.is_zero()) return trouble;
  if (choice_.awaits_name()) {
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

NodeId OwnerRouting::any_owner(const call::Any& call) {
  const auto own = choice_.choose();
  if (!own || node_.is_live(*own)) return {};
  // A new schedule gets its home from the store that records it, so that store must use the set.
  const bool needs_user =
      std::holds_alternative<call::ChangeSchedule>(call) && node_.owners.is_set(*own);
  if (needs_user && is_schedule_by_hand(call)) return {};
  for (const auto& member : node_.membership.members()) {
    if (needs_user && node_.owners.role(member.id()).uses != *own) continue;
    if (member.live() && member.about().has_store) return member.id();
  }
  return {};
}

Result<void> OwnerRouting::check_demand(call::Any& call, const NodeId& owner) const {
  const call::AddLabel* label = call::label_of(call);
  if (label == nullptr || label->owner.is_zero() || label->owner == owner) return {};
  return fail(Code::kUnreachable, Reason::kOtherOwner,
              "node " + node_.config.name + " no longer uses the owner that this client demands");
}

bool OwnerRouting::is_held_back(const PendingCalls::Entry& call) const {
  if (!call.to.is_zero() || !call.changes || call.state != PendingCalls::State::kToAsk)
    return false;
  return choice_.is_changing() || (call::adds(*call.question) && awaits_hand_over());
}

Error OwnerRouting::why_not_asked(const PendingCalls::Entry& call) const {
  // The missing owner may be a node that has another protocol version.
  const auto error = [this](Code code, std::string why) {
    const auto refused = node_.refused.as_cause(node_.turn.mono);
    if (!refused.empty()) why += "; " + refused;
    return Error{code, fit_text(why, limits::kErrorBytes)};
  };
  if (const auto trouble = owner_trouble(call); !trouble.empty())
    return error(Code::kUnreachable, "the call was not sent, because " + trouble);
  if (choice_.knows_nobody()) {
    return error(Code::kNoStore,
                 "this node has no data directory and knows no node that has one: "
                 "give it `data`, or `join` a node that has one");
  }
  const auto& owner = choice_.chosen();
  if (!owner) {
    return error(Code::kUnreachable,
                 "no node with a data directory was found in time: check that the node named in "
                 "`join` is running, has a data directory and uses the same cluster name");
  }
  const auto* member = node_.membership.find(*owner);
  return error(Code::kUnreachable,
               "the call was not sent, because this node's owner, node " +
                   (member != nullptr ? member->about().name : owner->hex()) +
                   ", is offline or has not answered earlier calls: check that it runs, and try "
                   "again, or choose an owner that stays up with `join` or `owner`");
}

}  // namespace headrace
