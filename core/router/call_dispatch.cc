// Where a call is served: by the node, by its store or by another node. The call's type decides
// (core/call/action.h). The specializations below are for the few calls that need more.
#include <algorithm>

#include "core/base/random_id.h"
#include "core/base/timers/calls.h"
#include "core/call/joined_adds.h"
#include "core/router/add_parts.h"
#include "core/router/call_router.h"
#include "core/schedule/firing.h"
#include "core/settings/shared_settings.h"
#include "core/value/value_codec.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/fields.h"

namespace headrace {
namespace {

constexpr Millis kTellDeclaredAfter{100};  // a program may declare thousands, one by one

template <typename Call>
NodeId addressee_of(const Call& call) {
  if constexpr (requires { call.addressee(); }) return call.addressee();
  return {};
}

template <typename Call>
call::Server server_of(const Call&) {
  return Call::kServer;
}

// Every node has consumers to tell of.
call::Server server_of(const call::ViewQueues& call) {
  const bool of_node = call.part == call::ViewQueues::Part::kConsumers && !call.node.is_zero();
  return of_node ? call::Server::kNode : call::ViewQueues::kServer;
}

// A registration is a shared record, so any store can remove it.
call::Server server_of(const call::ChangeOutbox& call) {
  const bool removes = call.how == call::ChangeOutbox::How::kRemove;
  return removes ? call::Server::kAnyStore : call::ChangeOutbox::kServer;
}

}  // namespace

// --- prepare() checks and completes a call at each node that the call passes.

template <typename Call>
Result<void> CallRouter::prepare(PendingCalls::Entry&, Call&) {
  return {};
}

template <>
Result<void> CallRouter::prepare(PendingCalls::Entry& open, call::AddJobs& call) {
  // split_if_refused() has checked a joined add.
  if (open.caller.kind != Caller::Kind::kProgram && !call.joined) {
    if (auto good = check_new(call.jobs); !good) return good;
  }
  if (call.jobs.empty()) return fail(Code::kInvalid, "the list of jobs to add is empty");
  open.adds = true;
  std::optional<JobId> made;
  for (auto& job : call.jobs) {
    if (!job.id && forwards_adds()) {
      // Consecutive IDs are neighbours in the owner's store, where their rows cost less.
      made =
          made ? JobId::from_halves(made->high(), made->low() + 1) : random_id<JobId>(node_.random);
      job.id = made;
    }
    if (job.id) open.ids.push_back(*job.id);
  }
  return {};
}

template <>
Result<void> CallRouter::prepare(PendingCalls::Entry& open, call::GetJob& call) {
  open.caller.result_bytes = call.result_bytes;
  return {};
}

template <>
Result<void> CallRouter::prepare(PendingCalls::Entry& open, call::WaitJob& call) {
  open.caller.result_bytes = call.result_bytes;
  return {};
}

template <>
Result<void> CallRouter::prepare(PendingCalls::Entry&, call::FindJobs& call) {
  call.filter.limit = std::min(call.filter.limit, limits::kFindLimit);
  return {};
}

template <>
Result<void> CallRouter::prepare(PendingCalls::Entry&, call::ChangeQueue& call) {
  if (call.change.is_zero()) call.change = random_id<wire::ChangeId>(node_.random);
  return {};
}

template <>
Result<void> CallRouter::prepare(PendingCalls::Entry&, call::ChangeSetting& call) {
  if (auto good = check_setting_name(call.name); !good) return good;
  if (call.value) {
    if (auto good = decode_value(*call.value); !good) return fail(good.error());
  }
  if (call.change.is_zero()) call.change = random_id<wire::ChangeId>(node_.random);
  return {};
}

template <>
Result<void> CallRouter::prepare(PendingCalls::Entry& open, call::ChangeSchedule& call) {
  const auto from = open.caller.kind;
  if (from != Caller::Kind::kNode)
    std::tie(call.by.node, call.by.node_name) = std::tie(node_.config.id, node_.config.name);
  if (from == Caller::Kind::kClient) call.by.kind = DeclaredBy::kPerson;
  call.changes_advert =
      from == Caller::Kind::kProgram && node_.declared.follow(call, turn_.mono - node_.opened);
  if (call.changes_advert) open.declares = schedule::name_hash(call.name);
  if (call.changes_advert) node_.renew_advert(turn_.mono + kTellDeclaredAfter);
  if (call.change.is_zero()) return fail(Code::kInvalid, "a change of a schedule needs an id");
  return {};
}

// --- pass_on() deals with a call that this node cannot serve. A zero `to` is the node's owner.

template <typename Call>
void CallRouter::pass_on(Ticket ticket, Call& call, const NodeId& to) {
  forward(ticket, std::move(call), to);
}

template <>
void CallRouter::pass_on(Ticket ticket, call::AddJobs& call, const NodeId&) {
  PendingCalls::Entry& open = pending_calls_.at(ticket);
  if (needs_parts(call, credential_of(open.caller.identity).empty() ? 0 : kIdentityBytes))
    open.part = 0;
  call.hears = node_.hears_jobs;
  forward(ticket, std::move(call));
}

template <>
void CallRouter::pass_on(Ticket ticket, call::AddPart&, const NodeId&) {
  close_call(ticket, fail(has_no_store()));
}

template <>
void CallRouter::pass_on(Ticket ticket, call::GetJob& call, const NodeId&) {
  seek(ticket, call::GetJob{.id = call.id, .payload = call.payload});
}

template <>
void CallRouter::pass_on(Ticket ticket, call::WaitJob& call, const NodeId&) {
  pending_calls_.wait_for(ticket, call.id);
  seek(ticket, call::WaitJob{call.id});
}

template <>
void CallRouter::pass_on(Ticket ticket, call::Transact& call, const NodeId&) {
  if (auto items = read_items(call.items, limits::kTransactionItems); !items)
    return close_call(ticket, fail(items.error()));
  if (call.announced.empty()) call.announced = routing_.announce_durables();
  forward(ticket, std::move(call));
}

template <>
void CallRouter::pass_on(Ticket ticket, call::Declare&, const NodeId&) {
  close_call(ticket,
             fail(Code::kNoStore, "a durable registration needs a node with a data directory"));
}

template <>
void CallRouter::pass_on(Ticket ticket, call::HandOver&, const NodeId&) {
  close_call(ticket, call::to_bytes(Headway{}));  // There is nothing to hand over.
}

void CallRouter::dispatch(Ticket ticket, call::Any& call) {
  auto* joined = call::joined_add(call);
  if (joined != nullptr && split_if_partly_stored(ticket, *joined)) return;
  const auto route = [&](auto& which) {
    if (auto good = prepare(pending_calls_.at(ticket), which); !good)
      return close_call(ticket, fail(good.error()));
    const auto server = server_of(which);
    const NodeId to = addressee_of(which);
    const bool here = to.is_zero() || to == node_.config.id;
    if (here && server == call::Server::kNode) return server_.serve(ticket, call);
    if (here && store_ != nullptr) {
      const PendingCalls::Entry& open = pending_calls_.at(ticket);
      if (!to.is_zero() || !routing_.goes_to_owner(open.caller, call))
        return serve_at_store(ticket, call);
      const bool waits = std::holds_alternative<call::WaitJob>(call);
      // A store always answers in the end, so callers give it no deadline. Another node may not answer.
      if (open.deadline == kNever && !waits)
        pending_calls_.set_deadline(ticket, turn_.mono + timers::kCallTimeout);
      return pass_on(ticket, which, to);
    }
    const NodeId next =
        to.is_zero() && server == call::Server::kAnyStore ? routing_.any_owner(call) : to;
    PendingCalls::Entry& open = pending_calls_.at(ticket);
    open.relayable = server == call::Server::kNode && !open.changes;
    pass_on(ticket, which, next);
  };
  std::visit(route, call);
}

// A store that uses another owner gets only local events, and repeats of its own jobs.
void CallRouter::serve_at_store(Ticket ticket, call::Any& call) {
  const auto met = forwards_adds() ? Result<void>{} : routing_.check_demand(call, node_.config.id);
  met ? store_->serve(ticket, call) : close_call(ticket, fail(met.error()));
}

Error CallRouter::has_no_store() const {
  return {Code::kNoStore,
          "node " + node_.config.name + " has no data directory: use a node that has one"};
}

}  // namespace headrace
