// Calls that another node answers: the owner of a node without a store, or the one that has the job.
#include <algorithm>

#include "core/base/reason.h"
#include "core/base/timers/calls.h"
#include "core/base/utf8.h"
#include "core/context/node_advert.h"
#include "core/router/add_parts.h"
#include "core/router/call_router.h"
#include "core/router/lookup_hint.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

constexpr unsigned kPutOff = 30;      // repeats of a call
constexpr unsigned kAskInSearch = 2;  // then an owner that is silent is passed over
constexpr Millis kPieceWithin{3'000};

// Whether a retired store that has done the call accepts its repeat. The store knows a list of jobs
// only in part if one of them was the duplicate of a unique job.
bool is_known_when_repeated(const call::Any& call) {
  const auto* add = std::get_if<call::AddJobs>(&call);
  if (add == nullptr) return !std::holds_alternative<call::Transact>(call);
  const auto is_unique = [](const NewJob& job) { return !job.extras->unique.empty(); };
  return add->jobs.size() == 1 || std::ranges::none_of(add->jobs, is_unique);
}

// The owner needs a limited identity to authorize the call, and any other credential to record it
// in new jobs. A retry and a schedule add jobs too.
bool needs_identity(const IdentityPtr& identity, const call::Any& call) {
  if (is_limited(identity)) return true;
  return !credential_of(identity).empty() &&
         (call::adds(call) || std::holds_alternative<call::ChangeJobs>(call) ||
          std::holds_alternative<call::RetryParents>(call) ||
          std::holds_alternative<call::ChangeSchedule>(call));
}

}  // namespace

// A node asks one that has a store, which passes the call on only to its own owner, or as a relay.
void CallRouter::forward(Ticket ticket, call::Any question, const NodeId& to) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  if (call.caller.kind == Caller::Kind::kNode && (store_ == nullptr || !to.is_zero()) &&
      !relays_for(call, to)) {
    if (store_ == nullptr || !call.relayable) return close_call(ticket, fail(has_no_store()));
    return close_call(ticket, fail(Code::kUnreachable, "node " + to.hex() + " is offline"));
  }
  if (to.is_zero() && !routing_.choice().choose() && !routing_.choice().may_find_owner()) {
    return close_call(ticket, fail(routing_.why_not_asked(call)));
  }
  if (call.caller.kind != Caller::Kind::kProgram && call::adds(question))
    pending_calls_.count_forwarded(ticket, call::bytes_of(question));
  call.question = std::make_unique<call::Any>(std::move(question));
  call.state = PendingCalls::State::kToAsk;
  call.to = to;
  call.asked = 0;
  call.seeks_anew = false;
  if (to.is_zero() && !call.part && call::follows_of(*call.question) != nullptr) {
    pending_calls_.adds().open(ticket, *call.question);
    return send_adds();
  }
  ask_owner(ticket);
}

// The node that a call names.
void CallRouter::is_away(Ticket ticket) {
  const PendingCalls::Entry& call = pending_calls_.at(ticket);
  if (routing_.waits_for_set(call)) return;
  const auto* member = node_.membership.find(call.to);
  const auto why =
      "node " + (member != nullptr ? member->about().name : call.to.hex()) + " is offline";
  if (call.waits && call.state == PendingCalls::State::kAsked && !node_.jobs_travel)
    return;  // it has not denied the job, and may come back
  if (call.searched)
    return seek_on(ticket,
                   {Code::kNotFound, "no reachable owner has job " + job_of(*call.question).hex()});
  close_call(ticket, fail(call.changes && call.state == PendingCalls::State::kAsked
                              ? unknown_change(why)
                              : Error{Code::kUnreachable, why}));
}

void CallRouter::send_adds() {
  const auto& owner = routing_.choice().chosen();
  if (!owner || !node_.is_live(*owner) || routing_.awaits_hand_over()) return;
  // Programs repeat an add that has timed out. On a slow link, each repeat would delay the next one more.
  if (node_.receipts.advances(turn_.mono, *owner) &&
      !node_.receipts.may_repeat(turn_, *owner, wire::Lane::kData, abandoned_add_))
    return;
  while (const auto next = pending_calls_.adds().next(turn_.mono)) {
    PendingCalls::Entry& add = pending_calls_.at(next->number);
    pending_calls_.adds().prepare(*next, *add.question, caller_id_);
    send_call(next->number);
  }
}

void CallRouter::on_advert(const NodeId& node, const NodeAdvert& advert) {
  routing_.on_advert(node, advert);
  // A store learns this from the shared records.
  if (store_ == nullptr) node_.jobs_travel |= advert.jobs_travel;
}

void CallRouter::note_known_by(const NodeId& sender, Incarnation life) {
  const auto* member = forwards_adds() ? node_.membership.find(sender) : nullptr;
  if (member != nullptr && member->about().has_store && routing_.choice().is_known_by(sender, life))
    on_reachable(sender);
}

// A call leaves as soon as its node can take it, not at its next repeat.
void CallRouter::end_turn(bool members_changed) {
  const bool discovered = routing_.choice().end_discovery(turn_.mono);
  const bool more_is_known =
      discovered || members_changed ||
      std::exchange(had_view_, node_.membership.has_view()) != node_.membership.has_view();
  if (more_is_known) review_owner();
  for (const Caller& reader : members_changed ? pending_calls_.readers() : std::vector<Caller>{}) {
    const auto* member = node_.membership.find(reader.node);
    const bool lives =
        member != nullptr && member->live() && member->life->incarnation == reader.life;
    if (reader.kind != Caller::Kind::kNode || lives) continue;
    for (const auto ticket : pending_calls_.reads_of(reader.source())) cancel(ticket);
  }
  if (routing_.choice().next()) change_owner();
  if (routing_.notice_end_of_hand_over()) on_reachable(routing_.owner_of_new_jobs());
  const bool may_choose = more_is_known && store_ == nullptr && !routing_.choice().chosen();
  if (may_choose || !newly_reachable_.empty()) resume_calls();
  if (!pending_calls_.adds().empty()) send_adds();
}

void CallRouter::resume_calls() {
  auto reachable = std::exchange(newly_reachable_, {});
  const auto tickets = pending_calls_.forwarded();
  if (tickets.empty()) return;
  const auto& owner = routing_.choice().chosen();
  if (store_ == nullptr && !owner && routing_.choice().choose()) reachable.insert(*owner);
  if (owner && reachable.contains(*owner)) pending_calls_.adds().start_over();
  for (const auto ticket : tickets) {
    const PendingCalls::Entry* call = pending_calls_.find(ticket);
    if (call == nullptr || call->seeks_anew) continue;
    const NodeId to = call->to.is_zero() ? owner.value_or(NodeId{}) : call->to;
    if (to.is_zero() && !routing_.choice().may_find_owner()) {
      close_call(ticket, fail(routing_.why_not_asked(*call)));
    } else if (reachable.contains(to) && node_.is_live(to) && !pending_calls_.adds().has(ticket)) {
      ask_owner(ticket);
    }
  }
}

void CallRouter::ask_owner(Ticket ticket) {
  pending_calls_.ask_at(ticket, turn_.mono + timers::kRepeatEvery);
  send_call(ticket);
}

void CallRouter::send_call(Ticket ticket) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  if (routing_.is_held_back(call)) return;
  const auto owner = call.to.is_zero()   ? routing_.choice().choose()
                     : needs_relay(call) ? choose_relay(ticket)
                                         : call.to;
  // Its own is not met, or away: asked again until the deadline.
  if (!owner || !node_.is_live(*owner)) return call.to.is_zero() ? void() : is_away(ticket);
  if (std::exchange(call.asked_of, *owner) != *owner && call.changes &&
      call.state == PendingCalls::State::kAsked) {
    return overdue(ticket);  // the one that has retired may have done it
  }
  if (auto met = routing_.check_demand(*call.question, *owner); !met)
    return close_call(ticket, fail(met.error()));
  if (auto* wait = std::get_if<call::WaitJob>(&*call.question)) {
    const auto left =
        std::clamp(call.deadline, turn_.mono, turn_.mono + timers::kLongestPatience) - turn_.mono;
    wait->patience = call.waits
                         ? std::min(timers::kLongestPatience,
                                    std::chrono::ceil<Millis>(left) + timers::kWaitOutlastsRound)
                         : Millis{0};
    wait->result_bytes = call.caller.result_bytes_to_read();
  } else if (auto* get = std::get_if<call::GetJob>(&*call.question)) {
    get->result_bytes = call.caller.result_bytes_to_read();
  }
  std::optional<call::Any> part;
  if (call.part) {
    auto& add = std::get<call::AddJobs>(*call.question);
    auto next = part_of(add, *call.part);
    add.repeat = add.repeat || next.first + next.jobs.size() == next.total;
    part = std::move(next);
  }
  Bytes message;
  encode(message, ticket, part ? *part : *call.question, call.state == PendingCalls::State::kAsked,
         [&](BytesView large) {
           const auto blob = turn_.next_blob();
           wire::cut_blob(blob, large, limits::kChunkBytes, [&](Bytes piece) {
             node_.receipts.send(turn_, *owner, wire::Lane::kData, std::move(piece));
           });
           return blob;
         });
  const auto lane = call::lane_of(*call.question, message);
  if (needs_identity(call.caller.identity, *call.question)) {
    const Bytes inner = std::exchange(message, {});
    encode(message, CallOnBehalf{*call.caller.identity, inner});
  }
  call.sent = node_.receipts.send(turn_, *owner, lane, std::move(message));
  call.lane = lane;
  ++call.copies;
  call.repeated = call.state == PendingCalls::State::kAsked;
  call.state = PendingCalls::State::kAsked;
}

void CallRouter::forget(CallNumber number) {
  if (const auto ticket = pending_calls_.of_program(number)) cancel(*ticket);
}

void CallRouter::on_client_gone(const Bytes& client) {
  subscriptions_.on_client_gone(client);
  for (const auto ticket : pending_calls_.reads_of(client)) cancel(ticket);
}

void CallRouter::cancel(Ticket ticket) {
  cancel_forwarded(ticket);
  pending_calls_.close(ticket);
}

void CallRouter::cancel_forwarded(Ticket ticket) {
  const PendingCalls::Entry& call = pending_calls_.at(ticket);
  if (call.state != PendingCalls::State::kAsked || !node_.is_live(call.asked_of)) return;
  Bytes message = call::cancellation(ticket, *call.question);
  if (!message.empty()) turn_.send(call.asked_of, wire::Lane::kControl, std::move(message));
}

bool CallRouter::may_repeat(const PendingCalls::Entry& call) {
  return node_.receipts.may_repeat(turn_, call.asked_of, call.lane, call.sent);
}

void CallRouter::repeat_adds() {
  call::AddOrder& adds = pending_calls_.adds();
  if (!may_repeat(pending_calls_.at(adds.oldest())))
    return adds.keep_waiting(turn_.mono, Receipts::kAskAgain);
  adds.time_out();
}

// Copies that arrive and get no answer are no progress.
bool CallRouter::makes_progress(const PendingCalls::Entry& call) const {
  constexpr unsigned kMostCopies = 3;
  if (call.caller.has_fixed_deadline || call.waits) return false;
  if (call.state != PendingCalls::State::kAsked) return false;
  if (turn_.mono < call.advanced_at + 2 * timers::kTransferStall) return true;
  if (call.lane == wire::Lane::kData) {
    // The first receipt comes only after a whole piece, which a slow link takes long to carry.
    const auto piece = std::min(call::bytes_of(*call.question), limits::kChunkBytes);
    const Millis time_for_piece(static_cast<std::size_t>(timers::kTransferStall.count()) * piece /
                                limits::kChunkBytes);
    const bool has_just_begun = turn_.mono < call.sent + time_for_piece;
    return call.copies <= kMostCopies &&
           (has_just_begun || node_.receipts.advances(turn_.mono, call.asked_of)) &&
           node_.receipts.is_in_transit(turn_.mono, call.asked_of, call.lane, call.sent);
  }
  return payloads_.is_arriving(Bytes(call.asked_of.raw()), turn_.mono - timers::kTransferStall);
}

// No answer came for a while. A large one may be on its way: asked again, the owner would send it again, and push it out
// of a slow link.
void CallRouter::ask_again(Ticket ticket) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  if (call.seeks_anew ||
      (node_.jobs_travel && call.waits && call.searched)) {  // what owners have said is old by now
    call.searched->clear();
    call.unmet.clear();
    call.denied.clear();
  }
  if (std::exchange(call.seeks_anew, false)) {
    return seek_on(ticket, {Code::kNotFound, "no owner has job " + job_of(*call.question).hex()});
  }
  if (store_ != nullptr && call.to.is_zero() && !routing_.owner_is_alive() &&
      (!call.changes || call.state == PendingCalls::State::kToAsk) &&
      !(call.searched && call.searched->contains(node_.config.id)) &&
      routing_.route_of(call.caller, *call.question) == OwnerRouting::Route::kOwnerIfAlive)
    return serve_here(ticket);
  const auto owner = call.to.is_zero() ? routing_.choice().chosen() : call.to;
  const bool comes =
      owner && !call.adds && payloads_.is_arriving(Bytes(owner->raw()), turn_.mono - kPieceWithin);
  const bool guessed = call.searched && !call.waits && !call.to.is_zero() &&
                       !has_made(call.to, job_of(*call.question)) &&
                       !routing_.is_undissolved_set(call.to);
  const bool has_answered = call.advanced_at != MonoTime::min();
  if (guessed && !comes && !has_answered && ++call.asked >= kAskInSearch) {
    call.searched->insert(call.to);
    call.silent.insert(call.to);
    return seek_on(ticket, {Code::kNotFound, "no owner has job " + job_of(*call.question).hex()});
  }
  if (!may_repeat(call)) return pending_calls_.ask_at(ticket, turn_.mono + Receipts::kAskAgain);
  if (!comes || call.put_off++ >= kPutOff) return ask_owner(ticket);
  pending_calls_.ask_at(ticket, turn_.mono + timers::kRepeatEvery);
}

void CallRouter::part_arrived(Ticket ticket, BytesView body) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  const auto& jobs = std::get<call::AddJobs>(*call.question).jobs;
  wire::Reader in(body);
  const auto there = in.u64(jobs.size());
  if (!in.ok() || std::exchange(*call.part, there) == there) return;  // said before
  if (there > 0) call.copies = 0;
  if (there < jobs.size()) return ask_owner(ticket);
  Added added;
  if (!call::from_bytes(in.rest(), added) || added.ids.size() != jobs.size())
    added = {call.ids, weakest_level(jobs)};
  close_call(ticket, std::move(added));
}

void CallRouter::on_reply(wire::Reader& in, const Bytes& source) {
  wire::AnswerMessage reply;
  const NodeId from = NodeId::from_raw(source);
  if (!decode(in, reply) || node_.receipts.take_answer(turn_.mono, from, reply.call)) return;
  PendingCalls::Entry* call = pending_calls_.find(reply.call);
  if (call == nullptr || call->question == nullptr) return;
  const bool is_relayed = call->relays && call->relays->asked.contains(from);
  if (!is_relayed && from != (call->to.is_zero() ? routing_.choice().chosen() : call->to))
    return;  // of one that was asked before
  if (is_relayed && reply.code == static_cast<std::uint8_t>(Code::kUnreachable)) {
    if (call->relays->failed.insert(from).second) ask_owner(reply.call);
    return;
  }
  Error error = reply.code == 0 ? Error{} : error_of(reply);
  if (call->searched && reply.code == static_cast<std::uint8_t>(Code::kNotFound)) {
    call->searched->insert(from);
    call->silent.erase(from);
    take_hint(*call, reply.body.inlined);
    return seek_on(reply.call, error);
  }
  if (error.reason == Reason::kRetired && call->to.is_zero() && node_.owners.is_set(from)) {
    if (call->repeated && !is_known_when_repeated(*call->question)) return overdue(reply.call);
    // The set has been dissolved and has not done the call, which waits for the successor.
    call->state = PendingCalls::State::kToAsk;
    if (call->part) call->part = 0;
    return routing_.choice().await_successor();
  }
  if (error.reason == Reason::kOtherOwner && call->repeated) return overdue(reply.call);
  if (reply.code != 0) {
    pending_calls_.adds().answered(turn_.mono, reply.call);
    if (error.reason == Reason::kRetired) error.reason = Reason::kNone;  // This node has not.
    return close_call(reply.call, fail(std::move(error)));
  }
  const auto body = payloads_.take(source, reply.body);
  if (!body) return;  // lost: it is asked again
  if (std::holds_alternative<call::ChangeSchedule>(*call->question))
    pass_on_warning(reply.call, *body);
  if (call->part) return part_arrived(reply.call, *body);
  std::visit(
      [&](const auto& question) {
        typename std::decay_t<decltype(question)>::Answer answer;
        if (!call::from_body(*body, {limits::kResultBytes, turn_.wall}, answer)) {
          if (call->changes) return;  // it may be done: asked again, till nobody knows
          return close_call(reply.call, fail(Code::kProtocol, "the owner's answer cannot be read"));
        }
        if constexpr (std::is_same_v<decltype(answer), Added>) {
          if (answer.existing.empty() || answer.ids.size() != call->ids.size())
            answer.ids = call->ids;
        }
        if constexpr (std::is_same_v<decltype(answer), JobInfo>) {
          if (call->waits && !is_terminal(answer.state)) {
            if (answer.owner == from) return ask_owner(reply.call);
            note_that_jobs_travel();
            call->searched.emplace();
            call->denied.clear();
            call->went_to = answer.owner;
            return forward(reply.call, call::WaitJob{answer.id}, answer.owner);
          }
        }
        pending_calls_.adds().answered(turn_.mono, reply.call);
        close_call(reply.call, std::move(answer));
      },
      *call->question);
}

}  // namespace headrace
