// Calls: of this node's program, of clients, and of nodes without a store to their owner. One desk, and one way to
// answer. What is asked for, peer_jobs.cc, peer_served.cc and peer_settings.cc know: a serve() each.
#include <algorithm>

#include "core/peer/peer.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

constexpr std::chrono::seconds kRemoteWait{30};  // the most that a caller elsewhere is waited for
constexpr std::chrono::seconds kLastLook{10};    // for the answer to whoever has waited in vain
// What is told of jobs beside that which release 0.1 tells: no answer fails for it.
constexpr std::size_t kDetails = 2 << 20;
constexpr std::size_t kControlBody = 16 << 10;   // larger replies go over the data lane between nodes

}  // namespace

void Peer::ask(const Now& now, CallNumber number, call::Any call, MonoTime deadline) {
  begin(now, {Caller::Kind::kProgram, number, {}, {}, 0}, std::move(call), deadline);
}

void Peer::forget_call(CallNumber number) { desk_.close_of_program(number); }

bool Peer::on_call(const Now& now, Caller caller, wire::Kind kind, wire::Reader& in, const Bytes& source) {
  if (!call::is_call(kind)) return false;
  caller.call = in.u64();
  if (!in.ok()) return true;
  const auto asked = desk_.repeated(caller);
  if (asked && kind != call::WaitJob::kKind) {
    tell_wait_cause(desk_.at(*asked));
    return true;
  }
  if (const Error* why = desk_.refused(caller)) {
    reply(caller, fail(*why));
    return true;
  }
  auto call = call::decode(in, kind, [&](std::uint64_t blob) { return payload_of(source, {{}, blob}); });
  if (!in.ok()) reply(caller, fail(Code::kProtocol, "the call is malformed, or beyond a limit"));
  if (!call) return true;  // or a piece was lost on the way, and the caller repeats the whole
  if (call::adds(*call) && for_adds_.used_up()) return true;  // it waits with its caller, who repeats it
  if (!desk_.is_in_order(caller, *call)) return true;         // likewise
  if (!asked) {
    if (auto room = desk_.has_room(caller); !room) {
      reply(caller, fail(room.error()));
      return true;
    }
  }
  auto deadline = now.mono + kRemoteWait;
  if (const auto* wait = std::get_if<call::WaitJob>(&*call)) {
    deadline = now.mono + std::clamp<Millis>(wait->patience, Millis{0}, kRemoteWait);
    if (asked) {  // whoever waits for a job asks again while it does
      if (desk_.at(*asked).waits) desk_.set_deadline(*asked, deadline);
      return true;
    }
  }
  // The store knows in the end, and so does the event plane.
  const bool certain = (owner_ && call::adds(*call) && kind != call::Transact::kKind) || kind == call::Publish::kKind;
  begin(now, std::move(caller), std::move(*call), certain ? kNever : deadline);
  return true;
}

void Peer::begin(const Now& now, Caller caller, call::Any call, MonoTime deadline) {
  at(now);
  follow_listening();
  const auto ticket = desk_.open(std::move(caller), deadline);
  auto& open = desk_.at(ticket);
  open.changes = call::changes(call);
  if (auto may = admit(open.caller.kind, call); !may) return close_call(ticket, fail(may.error()));
  if (holds_adds_ && hold_add(ticket, call)) return;
  if (hold_early_add(now, ticket, call)) return;
  std::visit([&](auto& which) { serve(now, ticket, which); }, call);
}

// For this node's own sake, as if its program asked. If it fails, nothing follows.
void Peer::ask_own(call::Any call, std::function<void(const Answer&)> then) {
  const auto ticket = desk_.open({}, turn_.mono + kRemoteWait);
  desk_.at(ticket).then = std::move(then);
  std::visit([&](auto& which) { serve(turn_, ticket, which); }, call);
}

// The one place where it is decided who may ask for what.
Result<void> Peer::admit(Caller::Kind caller, const call::Any& call) const {
  const auto is = [&]<typename... Calls>() { return (std::holds_alternative<Calls>(call) || ...); };
  const bool client = caller == Caller::Kind::kClient;
  if (!client && is.operator()<call::Publish, call::Subscribe, call::Unsubscribe>()) {
    return fail(Code::kInvalid, "only clients publish and subscribe through a node");
  }
  if (caller != Caller::Kind::kProgram && is.operator()<call::Declare>()) {
    return fail(Code::kForbidden, "only the program that runs a node can create durable registrations on it");
  }
  if (caller != Caller::Kind::kProgram && is.operator()<call::HandOver>()) {
    return fail(Code::kForbidden, "only the program that runs a node can start its hand-over");
  }
  if (retired_ && call::changes(call)) return fail(has_retired());
  if (generation_.is_superseded() && (call::changes(call) || is.operator()<call::WaitJob, call::Publish, call::Subscribe>())) {
    return fail(superseded());
  }
  if (is.operator()<call::AddPart>() && !owner_) {
    return fail(Code::kNoStore, "node " + config_.name + " has no data directory: use a node that has one");
  }
  if (is.operator()<call::KeepRegistration, call::ListKept, call::RemoveKept>() && !(client && config_.daemon)) {
    return fail(Code::kForbidden, "node " + config_.name +
                                      " does not store registrations for other programs: connect to a "
                                      "daemon (headrace node) as a client");
  }
  return {};
}

void Peer::close_call(Ticket ticket, Result<Answer> answer, const After& after) {
  const auto call = desk_.close(ticket);
  if (!call) return;
  if (auto* job = answer && generation_.is_superseded() ? std::get_if<JobInfo>(&*answer) : nullptr) {
    if (!is_terminal(job->state)) job->why = "its node is superseded by a restored copy";
  }
  if (call->then) {
    if (answer) turn_.when(after, [then = call->then, told = std::move(*answer)](Turn&) { then(told); });
    return;
  }
  const Caller& caller = call->caller;
  if (caller.kind == Caller::Kind::kProgram) return turn_.act(box(AnswerCall{caller.call, std::move(answer), call->changes}), after);
  if (!answer && call->changes && answer.error().code != Code::kInvalid) desk_.refuse(caller, answer.error());
  if (!answer) return reply(caller, fail(answer.error()), after);
  reply(caller, call::to_body(*answer, {caller.result_bytes, turn_.wall}), after);
}

void Peer::reply(const Caller& caller, const Result<Bytes>& body, const After& after) {
  if (caller.kind == Caller::Kind::kNode) {
    const auto* member = membership_.find(caller.node);
    if (member == nullptr || member->life->incarnation != caller.life)
      return;  // whoever asked is gone
  }
  if (body && body->size() > limits::kReplyBytes + kDetails) {
    return reply(caller, fail(Code::kFull, "the answer has " + std::to_string(body->size()) +
                                               " bytes; the limit is " + std::to_string(limits::kReplyBytes) +
                                               ": ask for fewer items"));
  }
  wire::AnswerMessage reply;
  reply.call = caller.call;
  std::string text;
  const auto out = [&](Bytes message) {
    if (caller.kind == Caller::Kind::kClient) return turn_.act(SendClient{caller.client, std::move(message)}, after);
    const bool large = body && body->size() > kControlBody;
    turn_.act(Send{caller.node, large ? wire::Lane::kData : wire::Lane::kControl, std::move(message)}, after);
  };
  if (!body) {
    reply.code = static_cast<std::uint8_t>(body.error().code);
    text = body.error().message.substr(0, limits::kErrorBytes);
    reply.message = text;
  } else if (body->size() > limits::kChunkBytes) {
    reply.body.blob = turn_.next_blob();
    wire::cut_blob(reply.body.blob, *body, limits::kChunkBytes, out);
  } else {
    reply.body.inlined = *body;
  }
  Bytes message;
  encode(message, reply);
  out(std::move(message));
}

void Peer::check_calls(const Now& now) {
  for (const auto ticket : desk_.take_overdue(now.mono)) overdue(now, ticket);
  for (const auto ticket : desk_.take_to_ask(now.mono)) ask_again(now, ticket);
  if (desk_.adds().repeat_at() <= now.mono) desk_.adds().time_out();
}

void Peer::overdue(const Now& now, Ticket ticket) {
  const Desk::Entry& call = desk_.at(ticket);
  const bool asked = call.state == Desk::State::kAsked;
  if (call.state == Desk::State::kToAsk) return close_call(ticket, fail(why_not_asked()));
  if (call.adds) return close_call(ticket, fail(unknown_outcome(call.ids, no_answer(call))));
  if (asked && call.changes) {
    return close_call(ticket, fail(unknown_change(no_answer(call))));
  }
  if (!call.waits) return close_call(ticket, fail(Code::kTimeout, no_answer(call)));
  const auto job = *call.waits;
  if (call.caller.kind == Caller::Kind::kProgram) {
    return close_call(ticket, fail(Code::kTimeout, "job " + job.hex() + " has not finished in time"));
  }
  desk_.wait_no_longer(ticket);  // it is told how the job stands
  desk_.set_deadline(ticket, now.mono + kLastLook);
  if (call.state == Desk::State::kHere) {
    look_at(now, ticket, job);
  } else {
    ask_owner(now, ticket);
  }
}

std::vector<AnswerCall> Peer::abandon(const Error& why) {
  for (auto& [after, action] : turn_.end().actions) gate_.add(std::move(action), after);
  std::vector<AnswerCall> answers = gate_.abandon(why);
  for (const auto& call : desk_.close_all()) {
    if (call.caller.kind != Caller::Kind::kProgram || call.then) continue;
    const bool may_be_done = call.state == Desk::State::kAsked && call.changes;
    answers.push_back({call.caller.call, fail(!may_be_done ? why
                                              : call.adds  ? unknown_outcome(call.ids, why.message)
                                                           : unknown_change(why.message))});
  }
  return answers;
}

}  // namespace headrace
