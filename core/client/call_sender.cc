#include "core/client/call_sender.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/reason.h"
#include "core/call/wait_rounds.h"
#include "headrace/limits/clients.h"

namespace headrace::client {
namespace {

constexpr unsigned kMostSkippedRepeats = 30;
constexpr Millis kGreetingFollowsWithin{100};  // On a fast link. See TransferWatch.

std::string why_held(const CurrentNode& node) {
  if (node.is_refused()) return node.rule.why_refused(node.greeting);
  return "node " + node.greeting.name +
         " has not found the store for its jobs; check that the store is running, and that "
         "this node can reach the store";
}

// Empty if `answer` ends the wait.
std::optional<Millis> pause_before_next_round(const Result<Answer>& answer,
                                              std::size_t open_calls) {
  if (answer) {
    return is_terminal(std::get<JobInfo>(*answer).state) ? std::nullopt : std::optional(Millis{0});
  }
  // The node has not yet dropped the waits that were cancelled just before, or the credential has
  // used up its share. The pause grows with the number of waits, so that they cannot flood the node.
  constexpr std::size_t kRepeatsPerMillisecond = 4;
  if (answer.error().code == Code::kFull && answer.error().reason != Reason::kResultTooLarge)
    return std::max<Millis>(call::kPauseAfterFailedRound,
                            Millis(open_calls / kRepeatsPerMillisecond));
  return call::next_round(fail(answer.error()));
}

}  // namespace

bool CallSender::has_room(std::size_t bytes) const {
  const auto count = calls_.count() + batch_.size();
  return count == 0 || (count < limits::kClientCalls &&
                        calls_.bytes() + batch_.bytes() + bytes <= limits::kClientCallBytes);
}

Result<Begun> CallSender::begin(MonoTime now, Request&& request, std::size_t bytes) {
  if (node().online && AddBatch::is_joinable(request)) return join(now, std::move(request), bytes);
  close_batch(now);
  const auto number = calls_.new_number();
  give_ids(request.call);
  OpenCall& call = calls_.open(now, number, {std::move(request), bytes});
  if (calls_.adds().has(number)) {
    send_adds(now);
  } else if (node().online) {
    send_or_hold(now, number, call);
  }
  return Begun{number};
}

void CallSender::send_or_hold(MonoTime now, std::uint64_t number, OpenCall& call) {
  const bool is_held = awaits_greeting()
                           ? std::holds_alternative<call::Publish>(call.request.call)
                           : call.request.replies_until != kNever && !clock_.is_fresh(now);
  if (!is_held) return send(number, call);
  held_events_.insert(number);
}

void CallSender::on_greeting(MonoTime asked_at, MonoTime now, const Greeting& greeting) {
  clock_.refine(asked_at, now, greeting.clock);
  for (const auto number : std::exchange(held_events_, {})) {
    if (OpenCall* call = calls_.find(number)) send(number, *call);
  }
}

// All repeats of a call carry the same IDs, by which the node recognizes them.
void CallSender::give_ids(call::Any& call) {
  const auto next = [this] {
    return last_id_ = JobId::from_halves(last_id_.high(), last_id_.low() + 1);
  };
  if (auto* add = std::get_if<call::AddJobs>(&call)) {
    for (auto& job : add->jobs) {
      if (!job.id) job.id = next();
    }
  } else if (auto* change = std::get_if<call::ChangeSetting>(&call)) {
    change->change = wire::ChangeId::from_raw(next().raw());
  } else if (auto* queue = std::get_if<call::ChangeQueue>(&call)) {
    queue->change = wire::ChangeId::from_raw(next().raw());
  } else if (auto* keep = std::get_if<call::KeepRegistration>(&call)) {
    keep->request = wire::RequestId::from_raw(next().raw());
  }
}

Begun CallSender::join(MonoTime now, Request&& request, std::size_t bytes) {
  if (!batch_.accepts(request)) close_batch(now);
  batch_.push(now, std::move(request), bytes, calls_.joined_jobs());
  const bool needs_tick = batch_.size() == 1 || batch_.full();
  if (batch_.full()) close_batch(now);
  return {0, needs_tick};
}

void CallSender::close_batch(MonoTime now) {
  if (batch_.empty()) return;
  OpenCall call = batch_.take();
  give_ids(call.request.call);
  calls_.open(now, calls_.new_number(), std::move(call));
  send_adds(now);
}

void CallSender::send(std::uint64_t number, OpenCall& call) {
  if (node().holds(call.request.call)) return;
  const Greeting& greeting = node().greeting;
  const bool sent_before = std::exchange(call.sent, true);
  if (!sent_before) call.owner = greeting.owner;
  // A paused node may pass an add on to the owner long after another node has passed on its repeat.
  // So the owner must look for the IDs even at the first try.
  const bool may_come_late =
      node().has_fallbacks() && greeting.owner != greeting.id && call::adds(call.request.call);
  if (const auto until = call.request.replies_until; until != kNever)
    std::get<call::Publish>(call.request.call).deadline = clock_.at(until);
  call.lane = frames_.write(number, call.request.call, sent_before || may_come_late,
                            call.request.is_large_add);
  call.copy = ++copies_;
  ++call.open_copies;
}

void CallSender::send_adds(MonoTime now) {
  if (!node().online || node().holds_work() || transfers_.carries_abandoned()) return;
  while (const auto next = calls_.adds().next(now)) {
    OpenCall& call = *calls_.find(next->number);
    calls_.adds().prepare(*next, call.request.call, last_id_.high() | 1U);
    if (!call.sent) call::label_of(call.request.call)->owner = node().rule.demanded_id();
    send(next->number, call);
  }
}

void CallSender::send_all_again(MonoTime now) {
  clock_.begin(now, node().greeting.clock);
  if (node().has_fallbacks()) clock_.doubt();  // A search keeps a greeting for up to some seconds.
  held_events_.clear();
  std::vector<std::uint64_t> others;
  for (const auto& [number, call] : calls_) {
    if (!calls_.adds().has(number)) others.push_back(number);
  }
  std::ranges::sort(others);
  calls_.adds().start_over();
  send_adds(now);
  for (const auto number : others) send_or_hold(now, number, *calls_.find(number));
}

std::optional<OpenCall> CallSender::cancel(std::uint64_t number) {
  const OpenCall* call = calls_.find(number);
  if (call == nullptr) return std::nullopt;
  cancel_at_node(number, *call);
  held_events_.erase(number);
  return calls_.take(number);
}

void CallSender::cancel_at_node(std::uint64_t number, const OpenCall& call) {
  if (!call.sent || !node().online) return;
  const Bytes message = call::cancellation(number, call.request.call);
  if (!message.empty()) frames_.lane(wire::Lane::kControl).append(message);
}

void CallSender::on_answer(const Now& now, const wire::AnswerMessage& reply, Bytes body,
                           Completions& out) {
  transfers_.on_answer(reply.call);
  OpenCall* call = calls_.find(reply.call);
  if (call == nullptr) return;
  failover_.on_answered(*call);
  if (may_be_queued(*call)) {
    answered_copy_ = call->copy;
    transfers_.on_delivered(call->copy);
  }
  if (reply.reason == Reason::kOtherOwner) {
    // The add waits for a node that has its owner, like an add that the client has held back.
    call->sent = --call->open_copies > 0;
    call->wait_cause = reply.message;
    return;
  }
  if (const auto until = call->request.replies_until;
      reply.reason == Reason::kArrivedLate && until != kNever && now.mono < until) {
    // The estimate was wrong, for example because this machine has been suspended.
    clock_.doubt();
    call->sent = false;
    held_events_.insert(reply.call);
    return;
  }
  std::optional<Result<Answer>> answer;
  if (reply.code != 0) answer = fail(error_of(reply));
  if (Request& request = call->request; request.in_rounds && now.mono < request.rounds_until) {
    if (!answer) answer = decode_answer(now.wall, call->request.call, body);
    if (const auto pause = pause_before_next_round(*answer, calls_.count())) {
      request.patience = std::chrono::ceil<Millis>(
          std::min<Nanos>(request.patience, request.rounds_until - now.mono));
      std::get<call::WaitJob>(request.call).patience = request.patience;
      call->pauses = true;
      return calls_.set_due(reply.call, *call, now.mono + *pause);
    }
  }
  calls_.adds().answered(now.mono, reply.call);
  out.push_back({calls_.take(reply.call), std::move(answer), std::move(body)});
}

bool CallSender::tick(MonoTime now, Completions& out) {
  bool is_overdue = false;
  const bool receives = transfers_.is_receiving(now);
  while (const auto number = calls_.pop_due(now)) {
    OpenCall& call = *calls_.find(number);
    Deadline& deadline = call.request.deadline;
    if (const auto progress = last_progress(call); progress != MonoTime{})
      deadline.on_progress(progress);
    if (now >= deadline.at() && !std::exchange(call.had_time_to_connect, true))
      deadline.extend(time_to_connect_);
    if (now >= deadline.at()) {
      if (calls_.adds().has(number) && may_be_queued(call) && transfers_.is_sending(now))
        transfers_.on_abandoned(now, number, call.copy);
      cancel_at_node(number, call);
      held_events_.erase(number);
      auto error = timeout_of(call);
      failover_.on_unanswered(now, call);
      out.push_back({calls_.take(number), fail(std::move(error))});
      continue;
    }
    if (receives && !call.pauses) {
      calls_.set_due(number, call, now + kGreetingFollowsWithin);
      continue;
    }
    is_overdue = repeat(now, number, call) || is_overdue;
    calls_.set_due(number, call, now + kRepeatEvery + call.request.patience);
  }
  if (call::AddOrder& adds = calls_.adds(); adds.repeat_at() <= now) {
    if (receives) {
      adds.keep_waiting(now, kGreetingFollowsWithin);
    } else {
      is_leaving(now, *calls_.find(adds.oldest())) ? adds.keep_waiting(now) : adds.time_out();
    }
  }
  if (batch_.is_due(now, calls_.joined_jobs())) close_batch(now);
  send_adds(now);
  return is_overdue;
}

// Returns whether the call's answer is overdue.
bool CallSender::repeat(MonoTime now, std::uint64_t number, OpenCall& call) {
  if (std::exchange(call.pauses, false)) {
    if (node().online) send(number, call);
    return false;
  }
  // A large answer may be arriving over a slow link. After a repeat, the node would send it again.
  const bool may_arrive =
      now - piece_at_ < kRepeatEvery && call.skipped_repeats++ < kMostSkippedRepeats;
  if (!node().online || !call.request.repeatable() || may_arrive) return false;
  if (now - last_progress(call) >= kRepeatEvery) failover_.on_unanswered(now, call);
  // Adds are repeated together, by the timer of their AddOrder.
  if (!calls_.adds().has(number) && !is_leaving(now, call)) send(number, call);
  return true;
}

// Whether the last copy of the call may still wait on this machine.
bool CallSender::is_leaving(MonoTime now, const OpenCall& call) const {
  return !frames_.lane(call.lane).empty() || (may_be_queued(call) && transfers_.is_sending(now));
}

MonoTime CallSender::last_progress(const OpenCall& call) const {
  const bool awaits_lane = !call.sent || may_be_queued(call);
  return std::max({call.advanced_at, transfers_.received_at(),
                   awaits_lane ? transfers_.sent_at() : MonoTime{}});
}

Error CallSender::timeout_of(const OpenCall& call) const {
  const bool has_cause = (node().online || node().has_fallbacks()) && !call.wait_cause.empty();
  const bool is_held = node().online && node().parks_calls() && node().holds(call.request.call);
  auto why =
      is_held ? why_held(node()) : failover_.why_late() + (has_cause ? ": " + call.wait_cause : "");
  if (!call.sent && call::adds(call.request.call) && transfers_.carries_abandoned())
    why += "; the add was not sent, because an add that has timed out is still in transit";
  if (call.breaks > 1) {
    why += "; the connection was closed " + std::to_string(call.breaks) +
           " times, as happens when a node is at its limit of connections";
  }
  auto error = call.error(node().online, why);
  if (is_held && !call.sent) error.code = Code::kUnreachable;
  // Like a node's request, which may have started too.
  if (call.sent && call.request.replies_until != kNever)
    error = {Code::kTimeout, "no reply in time: " + why};
  return error;
}

MonoTime CallSender::next_timer() const {
  return std::min({calls_.next_due(), batch_.send_at(), calls_.adds().repeat_at()});
}

}  // namespace headrace::client
