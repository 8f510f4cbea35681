#include "core/router/call_router.h"

#include <algorithm>

#include "core/base/reason.h"
#include "core/base/timers/calls.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/job/info_codec.h"
#include "core/call/joined_adds.h"
#include "core/call/large_add.h"
#include "core/router/add_parts.h"
#include "core/router/authorize.h"
#include "core/router/lookup_hint.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

constexpr std::chrono::seconds kLastLook{10};  // for the answer to whoever has waited in vain
// Room for the details of jobs, so that no answer fails because of them.
constexpr std::size_t kDetails = 2 << 20;
// Larger replies go over the data lane between nodes.
constexpr std::size_t kControlBody = 16 << 10;

// An owner looks for the IDs of new jobs only if the caller asks for that. A limited caller is not
// trusted to ask, because its job would otherwise take over the ID of a stored job.
void demand_id_lookup(call::Any& call) {
  if (auto* add = std::get_if<call::AddJobs>(&call)) add->repeat = true;
  if (auto* part = std::get_if<call::AddPart>(&call)) part->look_up = true;
  if (auto* transaction = std::get_if<call::Transact>(&call)) transaction->repeat = true;
}

// Members are trusted with these fields. A leaf could use them to hear of jobs, to make the store
// wait for records, or to define a schedule in the name of another node.
void drop_claims_of_leaf(call::Any& call, const MemberRecord& leaf) {
  if (auto* add = std::get_if<call::AddJobs>(&call)) add->hears = false;
  if (auto* transaction = std::get_if<call::Transact>(&call)) transaction->announced.clear();
  if (auto* change = std::get_if<call::ChangeSchedule>(&call)) {
    change->by.node = leaf.id();
    change->by.node_name = leaf.about().name;
  }
}

// If all jobs of a joined add are refused alike, the call is refused. A node that has forwarded the
// call then sees, for example, that its owner has retired.
void tidy_refusals(Result<Answer>& answer) {
  auto& added = std::get<Added>(*answer);
  const auto& refused = added.refused;
  if (refused.empty()) return;
  // The node that has forwarded the add repeats all of it at the successor.
  const auto is_retired = [](const auto& one) { return one.why.reason == Reason::kRetired; };
  if (const auto found = std::ranges::find_if(refused, is_retired); found != refused.end()) {
    answer = fail(Error(found->why));
    return;
  }
  for (auto& refusal : added.refused)
    refusal.why.message = fit_text(refusal.why.message, limits::kErrorBytes);
  const auto is_like_first = [&](const Added::Refusal& refusal) {
    return refusal.why == refused.front().why;
  };
  if (refused.size() == added.ids.size() && std::ranges::all_of(refused, is_like_first)) {
    answer = fail(Error(refused.front().why));
    return;
  }
  // The demanded owner may have an earlier copy, which a client can rule out only for a whole call.
  for (auto& [index, why] : added.refused) {
    if (why.reason == Reason::kOtherOwner) why = unknown_outcome({added.ids[index]}, why.message);
  }
}

// Each caller needs the ID of its own job, to add the job again.
Added unknown_outcomes(const std::vector<JobId>& ids, const std::string& why) {
  Added added{ids};
  for (const JobId& id : ids)
    added.refused.push_back({added.refused.size(), unknown_outcome({id}, why)});
  return added;
}

}  // namespace

CallRouter::CallRouter(NodeContext& node, NodePort& server) : node_(node), server_(server) {}

void CallRouter::open(StorePort* store, UsedSet::Start start) {
  store_ = store;
  // A restored store may repeat an incarnation, so the time counts too.
  Bytes start_of_node;
  wire::Writer(start_of_node).id(node_.config.id).u64(node_.config.incarnation).time(turn_.wall);
  caller_id_ = wire::cluster_hash(start_of_node) | 1U;
  routing_.open(store, std::move(start));
}

void CallRouter::ask(CallNumber number, call::Any call, Deadline deadline) {
  // dispatch() may give a call without a deadline one, which no user has chosen.
  const bool is_fixed = deadline.is_fixed() && deadline.at() != kNever;
  begin({.call = number, .has_fixed_deadline = is_fixed}, std::move(call), deadline.at());
}

void CallRouter::ask_own(call::Any call, std::function<void(const Answer&)> then,
                         std::function<void(const Error&)> failed) {
  const auto ticket = pending_calls_.open({}, turn_.mono + timers::kForwardedCallTimeout);
  pending_calls_.at(ticket).then = std::move(then);
  pending_calls_.at(ticket).failed = std::move(failed);
  dispatch(ticket, call);
}

bool CallRouter::receive_from_node(const NodeId& from, Incarnation life, wire::Kind kind,
                                   wire::Reader& in) {
  const Bytes source(from.raw());
  const Caller caller{.kind = Caller::Kind::kNode,
                      .node = from,
                      .life = life,
                      .identity = node_identities_.find(from),
                      .leaf = node_.membership.is_leaf(from)};
  switch (kind) {
    case wire::Kind::kBlob:
      payloads_.add_piece(turn_.mono, source, in, holder_of(caller.identity));
      return true;
    case wire::Kind::kAnswer: on_reply(in, source); return true;
    case wire::Kind::kWaitCause: on_wait_cause(from, in); return true;
    case wire::Kind::kCallOnBehalf: return on_call_on_behalf(caller, in, source);
    default: return on_call(caller, kind, in, source);
  }
}

bool CallRouter::receive_from_client(BytesView client, const IdentityPtr& identity, wire::Kind kind,
                                     wire::Reader& in) {
  const Bytes source(client);
  subscriptions_.heard(source);
  switch (kind) {
    case wire::Kind::kBlob:
      if (may_send_payloads(identity))
        payloads_.add_piece(turn_.mono, source, in, holder_of(identity));
      return true;
    case wire::Kind::kClientAlive:
      if (wire::ClientAlive alive; decode(in, alive)) subscriptions_.compare(source, alive);
      return true;
    default:
      return on_call({.kind = Caller::Kind::kClient, .client = source, .identity = identity}, kind,
                     in, source);
  }
}

bool CallRouter::on_call_on_behalf(Caller caller, wire::Reader& in, const Bytes& source) {
  CallOnBehalf message;
  if (!decode(in, message)) return true;
  caller.identity = std::make_shared<const CallerIdentity>(std::move(message.identity));
  wire::Reader inner(message.call);
  inner.array(UINT32_MAX);
  const auto kind = static_cast<wire::Kind>(inner.u64(UINT8_MAX));
  const bool known = on_call(std::move(caller), kind, inner, source);
  if (!inner.ok()) in.fail();
  return known;
}

bool CallRouter::on_call(Caller caller, wire::Kind kind, wire::Reader& in, const Bytes& source) {
  const bool is_large_add = kind == wire::Kind::kLargeAdd && caller.kind == Caller::Kind::kClient;
  if (!call::is_call(kind) && kind != wire::Kind::kCancelCall && !is_large_add) return false;
  caller.call = in.u64();
  if (!in.ok()) return true;
  const auto asked = pending_calls_.repeated(caller);
  if (kind == wire::Kind::kCancelCall) {
    if (asked && pending_calls_.at(*asked).only_reads) cancel(*asked);
    return true;
  }
  if (asked) tell_wait_cause(pending_calls_.first_part(*asked));
  if (asked && kind != call::WaitJob::kKind) return true;
  if (!node_.receipts.may_answer_again(turn_, caller.node, caller.call)) return true;
  if (const Error* why = pending_calls_.refused(caller)) {
    reply(caller, fail(*why));
    return true;
  }
  const call::Join join = [&](std::uint64_t blob) {
    // The pieces of such a caller were dropped. An empty payload lets the call get its refusal.
    if (!may_send_payloads(caller.identity)) return std::optional(Bytes{});
    return payloads_.take(source, {{}, blob});
  };
  auto call = is_large_add ? call::decode_large_add(in, join) : call::decode(in, kind, join);
  if (!in.ok()) reply(caller, fail(Code::kProtocol, "the call is malformed, or beyond a limit"));
  if (!call) return true;  // or a piece was lost on the way, and the caller repeats the whole
  if (call::adds(*call) && !has_room_for_adds())
    return true;  // it waits with its caller, who repeats it
  if (!pending_calls_.is_in_order(caller, *call)) return true;  // likewise
  if (!asked) {
    if (auto room = pending_calls_.has_room(caller, *call); !room) {
      reply(caller, fail(room.error()));
      return true;
    }
  }
  auto deadline = turn_.mono + timers::kForwardedCallTimeout;
  if (const auto* wait = std::get_if<call::WaitJob>(&*call)) {
    deadline =
        turn_.mono + std::clamp<Millis>(wait->patience, Millis{0}, timers::kForwardedCallTimeout);
    if (asked) {  // whoever waits for a job asks again while it does
      if (pending_calls_.at(*asked).waits) pending_calls_.set_deadline(*asked, deadline);
      return true;
    }
  }
  // The store knows in the end, and so does the event plane.
  const bool certain = (store_ != nullptr && call::adds(*call) && kind != call::Transact::kKind) ||
                       kind == call::Publish::kKind;
  begin(std::move(caller), std::move(*call), certain ? kNever : deadline);
  return true;
}

bool CallRouter::has_room_for_adds() const {
  return pending_calls_.forwarded_bytes() < limits::kUnwrittenBytes &&
         (store_ == nullptr || store_->has_room_for_adds());
}

void CallRouter::begin(Caller caller, call::Any call, MonoTime deadline) {
  const auto* joined = call::joined_add(call);
  const std::size_t parts = joined != nullptr ? joined->jobs.size() : 0;
  const auto* wait = std::get_if<call::WaitJob>(&call);
  const auto ticket =
      wait != nullptr && caller.kind == Caller::Kind::kProgram
          ? pending_calls_.open_round(turn_.mono, std::move(caller), deadline, wait->id)
          : pending_calls_.open(std::move(caller), deadline, parts);
  auto& open = pending_calls_.at(ticket);
  pending_calls_.classify(ticket, call);
  open.changes = call::changes(call);
  open.joined = joined != nullptr;
  if (open.joined &&
      (parts == 0 || parts > limits::kJoinedAdds || needs_parts(*joined, kIdentityBytes))) {
    return close_call(ticket, fail(Code::kInvalid, "a joined add must have 1 to " +
                                                       std::to_string(limits::kJoinedAdds) +
                                                       " jobs, and must fit into one message"));
  }
  changes_.begin(ticket, open.caller, call);
  if (!open.joined || !split_if_refused(ticket, call)) admit(ticket, call);
}

Result<void> CallRouter::may_call(const Caller& caller, const call::Any& call) const {
  if (!is_limited(caller.identity)) return authorize(caller, call, node_.config);
  return authorize(caller, call, node_.config, cluster_facts());
}

// A node without a store knows neither schedules nor queues. Its owner checks the call again.
ClusterFacts CallRouter::cluster_facts() const {
  ClusterFacts facts;
  facts.is_of_node = [this](const JobId& job) {
    return std::ranges::any_of(node_.membership.members(),
                               [&](const auto& member) { return has_made(member.id(), job); });
  };
  if (store_ != nullptr) {
    facts.is_of_schedule = [this](const JobId& job) { return store_->is_schedule_id(job); };
    facts.queues = &store_->queues();
  }
  return facts;
}

void CallRouter::admit(Ticket ticket, call::Any& call) {
  const auto& open = pending_calls_.at(ticket);
  if (open.caller.leaf) drop_claims_of_leaf(call, *node_.membership.find(open.caller.node));
  auto allowed = may_call(open.caller, call);
  if (!allowed) ++calls_refused_;
  if (is_limited(open.caller.identity)) demand_id_lookup(call);
  if (allowed && store_ != nullptr) allowed = store_->accepts(call);
  if (!allowed) return close_call(ticket, fail(allowed.error()));
  if (store_ == nullptr || !store_->hold(ticket, call)) dispatch(ticket, call);
  // A client with a short timeout gives up before its first repeat could learn the cause.
  const auto& owner = routing_.choice().chosen();
  if (!owner || routing_.owner_is_alive() || !node_.owners.is_set(*owner)) return;
  const PendingCalls::Entry* waiting = pending_calls_.find(ticket);
  if (waiting != nullptr && waiting->caller.kind == Caller::Kind::kClient)
    tell_wait_cause(*waiting);
}

void CallRouter::close_call(Ticket ticket, Result<Answer> answer, const After& after) {
  const auto* job = answer ? std::get_if<JobInfo>(&*answer) : nullptr;
  if (job == nullptr || !job->id_from_tenant || !weigh_claim(ticket, *job, after))
    answer_call(ticket, std::move(answer), after);
}

void CallRouter::answer_call(Ticket ticket, Result<Answer> answer, const After& after) {
  const auto call = pending_calls_.close(ticket);
  if (!call) return;
  if (call->declares != 0 && !answer && answer.error().code == Code::kInUse) {
    node_.declared.undo(call->declares);
    node_.renew_advert(turn_.mono);
  }
  if (auto* added = answer ? std::get_if<Added>(&*answer) : nullptr) {
    OwnerChoice& choice = routing_.choice();
    if (!added->left_set.is_zero()) choice.on_owner_left(std::exchange(added->left_set, {}));
    if (call->caller.kind == Caller::Kind::kNode && call->part_of == 0 && !choice.is_elsewhere())
      added->left_set = choice.used_set().left();
  }
  if (call->part_of != 0) {
    if (after.met({})) return collect(call->part_of, ticket, answer);
    return turn_.when(after, [this, joined = call->part_of, ticket,
                              told = std::move(answer)](Turn&) { collect(joined, ticket, told); });
  }
  if (call->joined && answer) tidy_refusals(answer);
  auto* job = answer ? std::get_if<JobInfo>(&*answer) : nullptr;
  if (job != nullptr && !is_terminal(job->state) && store_ != nullptr && store_->is_superseded())
    job->why = "its node is superseded by a restored copy";
  if (auto allowed = job != nullptr ? authorize_job(call->caller, *job) : Result<void>{};
      !allowed) {
    ++calls_refused_;
    answer = fail(allowed.error());
  } else if (job != nullptr && job->state == JobState::kSucceeded && !job->result &&
             call->caller.skips_large_result() && call->caller.kind != Caller::Kind::kNode) {
    // A forwarding node gets the job without its result, because that node must weigh the claim.
    answer = fail(call::result_too_large(job->id, call->caller.result_bytes));
  }
  if (const auto* added = answer && call->last_part ? std::get_if<Added>(&*answer) : nullptr)
    answer = whole_add_answer(*added);
  changes_.end(ticket, answer, after);
  if (call->then) {
    if (answer) {
      turn_.when(after, [then = call->then, told = std::move(*answer)](Turn&) { then(told); });
    } else if (call->failed) {
      turn_.when(after, [failed = call->failed, why = answer.error()](Turn&) { failed(why); });
    }
    return;
  }
  const Caller& caller = call->caller;
  if (caller.kind == Caller::Kind::kProgram)
    return turn_.act(box(AnswerCall{caller.call, std::move(answer), call->changes}), after);
  if (!answer && (call->changes || call->joined) && answer.error().code != Code::kInvalid &&
      answer.error().reason != Reason::kOtherOwner)
    pending_calls_.refuse(caller, answer.error());
  if (!answer) return reply(caller, fail(answer.error()), after);
  if (call->joined) {
    for (const auto& [index, why] : std::get<Added>(*answer).refused) {
      if (why.code != Code::kInvalid) pending_calls_.refuse(caller, why, index + 1);
    }
  }
  reply(caller, call::to_body(*answer, {caller.result_bytes, turn_.wall}), after);
}

void CallRouter::reply(const Caller& caller, const Result<Bytes>& body, const After& after) {
  if (caller.kind == Caller::Kind::kNode) {
    const auto* member = node_.membership.find(caller.node);
    if (member == nullptr || member->life->incarnation != caller.life)
      return;  // whoever asked is gone
  }
  if (body && body->size() > limits::kReplyBytes + kDetails) {
    return reply(caller,
                 fail(Code::kFull,
                      "the answer has " + std::to_string(body->size()) + " bytes; the limit is " +
                          std::to_string(limits::kReplyBytes) + ": ask for fewer items"));
  }
  wire::AnswerMessage reply;
  reply.call = caller.call;
  std::string text;
  Bytes hint;
  const bool large = body && body->size() > kControlBody;
  const auto out = [&](Bytes message) {
    if (caller.kind == Caller::Kind::kClient)
      return turn_.act(SendClient{caller.client, std::move(message)}, after);
    turn_.act(
        Send{caller.node, large ? wire::Lane::kData : wire::Lane::kControl, std::move(message)},
        after);
  };
  if (!body) {
    reply.code = static_cast<std::uint8_t>(body.error().code);
    reply.reason = body.error().reason;
    text = body.error().message.substr(0, limits::kErrorBytes);
    reply.message = text;
    if (body.error().code == Code::kNotFound && caller.kind == Caller::Kind::kNode)
      hint = call::to_bytes(LookupHint::of(node_, owners()));
    reply.body.inlined = hint;
  } else if (body->size() > limits::kChunkBytes) {
    reply.body.blob = turn_.next_blob();
    wire::cut_blob(reply.body.blob, *body, limits::kChunkBytes, out);
  } else {
    reply.body.inlined = *body;
  }
  Bytes message;
  encode(message, reply);
  out(std::move(message));
  if (!large || caller.kind != Caller::Kind::kNode) return;
  // The data lane may be slow or still connecting, and the caller must not take that for silence.
  if (node_.receipts.on_answer_sent(turn_, caller.node, caller.call, after))
    tell_wait_cause(caller, {}, true);
}

void CallRouter::pass_on_warning(Ticket ticket, BytesView answer) {
  const auto* open = pending_calls_.find(ticket);
  ScheduleAnswer told;
  if (open != nullptr && open->caller.kind == Caller::Kind::kProgram &&
      call::from_body(answer, told) && !told.warning.empty())
    turn_.note(LogCode::warning("schedule.change_warning"), std::move(told.warning));
}

void CallRouter::tick() {
  for (const auto ticket : pending_calls_.take_overdue(turn_.mono)) {
    makes_progress(pending_calls_.at(ticket))
        ? pending_calls_.set_deadline(ticket, turn_.mono + timers::kRepeatEvery)
        : overdue(ticket);
  }
  for (const auto ticket : pending_calls_.take_to_ask(turn_.mono)) ask_again(ticket);
  if (pending_calls_.adds().repeat_at() <= turn_.mono) repeat_adds();
  subscriptions_.drop_silent_clients();
}

MonoTime CallRouter::next_timer() const {
  return std::min(
      {pending_calls_.next_timer(), subscriptions_.next_timer(), routing_.choice().next_timer()});
}

void CallRouter::metrics(MetricList& out) const {
  out.gauge("headrace_calls_pending", pending_calls_.size(),
            "Calls that wait for an answer, including the call for these metrics.");
  out.counter("headrace_calls_refused_total", calls_refused_,
              "Calls that authorization refused at this node.");
  out.gauge("headrace_client_subscriptions", subscriptions_.size(),
            "Subscriptions that clients hold at this node.");
}

void CallRouter::overdue(Ticket ticket) {
  const PendingCalls::Entry& call = pending_calls_.at(ticket);
  const bool asked = call.state == PendingCalls::State::kAsked;
  if (call.state == PendingCalls::State::kToAsk)
    return close_call(ticket, fail(routing_.why_not_asked(call)));
  if (call.adds) abandoned_add_ = std::max(abandoned_add_, call.sent);
  if (call.joined && call.ids.size() > 1)
    return close_call(ticket, unknown_outcomes(call.ids, no_answer(call)));
  if (call.adds) return close_call(ticket, fail(unknown_outcome(call.ids, no_answer(call))));
  if (asked && call.changes) {
    return close_call(ticket, fail(unknown_change(no_answer(call))));
  }
  if (!call.waits) cancel_forwarded(ticket);  // The next round of a wait may need the answer.
  // A set that lacks a host may work. Any answer would also tell a client that this node works.
  const bool asks_again =
      call.waits && call.caller.kind != Caller::Kind::kProgram && routing_.owner_is_alive();
  if (!asks_again && !routing_.owner_trouble(call).empty())
    return close_call(ticket, fail(Code::kUnreachable, no_answer(call)));
  if (!call.waits) return close_call(ticket, fail(Code::kTimeout, no_answer(call)));
  const auto job = *call.waits;
  if (call.caller.kind == Caller::Kind::kProgram) {
    // The next wait would inherit this call's limit for the result, together with its ticket.
    if (asked && !call.caller.skips_large_result())
      pending_calls_.end_round(turn_.mono, ticket, job);
    return close_call(ticket,
                      fail(Code::kTimeout, "job " + job.hex() + " has not finished in time"));
  }
  pending_calls_.wait_no_longer(ticket);  // it is told how the job stands
  pending_calls_.set_deadline(ticket, turn_.mono + kLastLook);
  if (call.state == PendingCalls::State::kHere) {
    store_->look_at(ticket, job);
  } else {
    ask_owner(ticket);
  }
}

void CallRouter::abandon(const Error& why, std::vector<AnswerCall>& answers) {
  for (const auto& call : pending_calls_.close_all()) {
    if (call.caller.kind != Caller::Kind::kProgram || call.then || call.part_of != 0) continue;
    if (call.joined && (call.split || call.state == PendingCalls::State::kAsked)) {
      answers.push_back(
          {call.caller.call, fail(unknown_outcome(call.ids, why.message)), true, call.ids});
      continue;
    }
    const bool may_be_done = call.state == PendingCalls::State::kAsked && call.changes;
    answers.push_back({call.caller.call, fail(!may_be_done ? why
                                              : call.adds  ? unknown_outcome(call.ids, why.message)
                                                           : unknown_change(why.message))});
  }
}

// --- Why a call has no answer yet, so that its timeout can name the cause.
//
// A caller elsewhere gives up by its own clock. It repeats its call each second, and each repeat is
// answered with the cause.

std::string CallRouter::wait_cause(const PendingCalls::Entry& call) const {
  if (call.state != PendingCalls::State::kHere) {
    auto trouble = routing_.owner_trouble(call);
    if (const auto refused = node_.refused.as_cause(turn_.mono, call.asked_of); !refused.empty())
      trouble += (trouble.empty() ? "" : "; ") + refused;
    return trouble.empty() ? call.wait_cause : fit_text(trouble, limits::kErrorBytes / 2);
  }
  auto why = store_ != nullptr && call.changes ? store_->why_not_ready() : std::string();
  if (why.empty()) return {};
  if (const auto refused = node_.refused.as_cause(turn_.mono); !refused.empty())
    why += "; " + refused;
  // Half of the limit is left for the error that quotes the cause.
  return fit_text("node " + node_.config.name + " is not ready: " + why, limits::kErrorBytes / 2);
}

std::string CallRouter::no_answer(const PendingCalls::Entry& call) const {
  const auto cause = wait_cause(call);
  return cause.empty() ? "no answer in time" : "no answer in time: " + cause;
}

void CallRouter::tell_wait_cause(const PendingCalls::Entry& call) {
  // The set's node still runs, so the replication of the add advances.
  const ReplicaPort* set = node_.config.replicas;
  if (call.is_being_stored && set != nullptr && set->ends_if_stalled())
    return tell_wait_cause(call.caller, {}, true);
  if (call.deadline == kNever) return;  // it is being carried out
  const auto cause = wait_cause(call);
  const bool advances = makes_progress(call);
  if (!cause.empty() || advances) tell_wait_cause(call.caller, cause, advances);
}

void CallRouter::tell_wait_cause(const Caller& caller, BytesView cause, bool advances) {
  Bytes message;
  encode(message, wire::WaitCause{caller.call, cause, advances});
  if (caller.kind == Caller::Kind::kClient) {
    turn_.act(SendClient{caller.client, std::move(message)});
  } else {
    turn_.send(caller.node, wire::Lane::kControl, std::move(message));
  }
}

void CallRouter::on_wait_cause(const NodeId& from, wire::Reader& in) {
  wire::WaitCause cause;
  if (!decode(in, cause)) return;
  PendingCalls::Entry* call = pending_calls_.find(cause.call);
  if (call == nullptr || call->asked_of != from) return;
  call->wait_cause = fit_text(std::string(cause.text), limits::kErrorBytes / 2);
  if (cause.advances) call->advanced_at = turn_.mono;
}

}  // namespace headrace
