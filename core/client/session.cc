#include "core/client/session.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "core/base/reason.h"
#include "core/base/timers/calls.h"
#include "core/base/utf8.h"
#include "core/client/repeat_rules.h"
#include "core/wire/kinds.h"
#include "headrace/limits/messages.h"

namespace headrace::client {
namespace {

constexpr Millis kAskForRevocations{10'000};
constexpr std::size_t kMostOpenHellos = 16;
constexpr std::size_t kMostBlobs = 64;
constexpr std::size_t kMostBlobBytes = limits::kEventPayloadBytes + 4 * limits::kJobPayloadBytes;

}  // namespace

Session::Session(SessionOptions options)
    : options_(std::move(options)),
      failover_(options_.endpoints, options_.owner),
      sender_(calls_, frames_, failover_, options_.first_id),
      blobs_(kMostBlobs, kMostBlobBytes) {}

Result<Begun> Session::begin(MonoTime now, Request&& request, std::size_t bytes) {
  auto begun = sender_.begin(now, std::move(request), bytes);
  if (sender_.awaits_greeting() && node().online && hellos_.empty()) say_hello(now);
  return begun;
}

// --- Frames from the node.

void Session::on_frame(const Now& now, BytesView frame, Actions& out) {
  wire::FrameReader reader(frame);
  if (reader.is_of_other_version()) return on_other_version(now.mono, reader, out);
  const bool from_node = node().online && reader.head().sender == node().greeting.id;
  if (from_node) failover_.on_frame();
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    in.array(UINT32_MAX);
    const auto kind = in.u64();
    if (kind == wire::number(wire::Kind::kAnswer)) {
      if (wire::AnswerMessage reply; decode(in, reply)) on_answer(now, reply, from_node, out);
    } else if (!from_node) {
      continue;  // Another node has had this address.
    } else if (kind == wire::number(wire::Kind::kBlob)) {
      if (wire::BlobPiece piece; decode(in, piece)) blobs_.add(piece);
      sender_.on_piece(now.mono);
    } else if (kind == wire::number(wire::Kind::kWaitCause)) {
      wire::WaitCause cause;
      OpenCall* call = decode(in, cause) ? calls_.find(cause.call) : nullptr;
      if (call != nullptr) call->wait_cause = cause.text;
      if (call != nullptr && cause.advances) call->advanced_at = now.mono;
    } else if (kind == wire::number(wire::Kind::kClientEvent)) {
      if (wire::ClientEventMessage event; decode(in, event)) on_event(event, out);
    } else if (kind == wire::number(wire::Kind::kClientWarning)) {
      if (wire::ClientWarning warning; decode(in, warning)) on_warning(warning, out);
    } else if (kind == wire::number(wire::Kind::kKnownSubscriptions)) {
      if (wire::KnownSubscriptions known; decode(in, known))
        write_unawaited(subscriptions_.compare(known, out.missed));
    }
  }
}

void Session::on_event(const wire::ClientEventMessage& event, Actions& out) {
  auto payload = whole(event.payload);
  if (subscriptions_.on_event(event, payload.has_value()))
    out.events.push_back({event, std::move(payload)});
}

// With several endpoints, the node counts as silent, and the next search decides.
void Session::on_other_version(MonoTime now, const wire::FrameReader& frame, Actions& out) {
  if (node().has_fallbacks()) return;
  on_broken(now, out);
  on_refused(check_version(frame, "the node at " + node().endpoint()).error(), out);
}

void Session::on_warning(const wire::ClientWarning& warning, Actions& out) const {
  const Wanted* wanted = subscriptions_.find(warning.subscription);
  if (wanted == nullptr) return;
  out.warnings.push_back("node " + printable(node().greeting.name) +
                         " reports for the subscription to " + shown(wanted->topic) + ": " +
                         printable(warning.text));
}

void Session::on_counts(MonoTime now, const TransferWatch::Counts& counts) {
  if (!node().online) return;
  TransferWatch& transfers = sender_.transfers();
  transfers.sample(now, counts);
  if (std::max(transfers.sent_at(), transfers.received_at()) == now) failover_.on_frame();
  if (transfers.is_receiving(now)) hellos_.empty() ? say_hello(now) : say_hello_if_due(now);
}

std::optional<Bytes> Session::whole(const wire::PayloadRef& ref) {
  if (ref.blob == 0) return Bytes(ref.inlined);
  return blobs_.take(ref.blob);
}

void Session::on_answer(const Now& now, const wire::AnswerMessage& reply, bool from_node,
                        Actions& out) {
  auto body = whole(reply.body);
  if (!body) return;  // A piece was lost, so the call counts as unanswered.
  if (const auto hello = hellos_.find(reply.call); hello != hellos_.end()) {
    const MonoTime asked_at = hello->second;
    hellos_.erase(hellos_.begin(), std::next(hello));
    if (hellos_.empty()) sender_.transfers().on_greeted();
    failover_.set_refusal(printable(reply.message));
    if (Greeting greeting; reply.code == 0 && call::from_body(*body, {}, greeting))
      on_greeting(asked_at, now.mono, std::move(greeting), out);
  } else if (from_node) {
    sender_.on_answer(now, reply, std::move(*body), out.completions);
    const bool needs_greeting = reply.reason == Reason::kOtherOwner || sender_.awaits_greeting();
    if (needs_greeting && hellos_.empty()) say_hello(now.mono);
  }
}

void Session::on_greeting(MonoTime asked_at, MonoTime now, Greeting greeting, Actions& out) {
  take_revocations(greeting, out);
  const Greeting& known = node().greeting;
  if (!node().online || greeting.id != known.id || greeting.incarnation != known.incarnation) {
    out.greeting = std::move(greeting);
    return;
  }
  const bool had_parked = node().parks_calls();
  learn_owner(calls_, node(), greeting);
  failover_.on_greeting(now, greeting);
  apply_owner_rule(had_parked, true, out);
  sender_.on_greeting(asked_at, now, greeting);
}

void Session::take_revocations(Greeting& greeting, Actions& out) {
  if (greeting.revocations_digest == 0 || own_revocations_ == 0) return;
  heard_revocations_ = greeting.revocations_digest;
  out.revocations = std::exchange(greeting.revocations, {});
}

// --- The connection.

void Session::go_online(MonoTime now, const Greeting& greeting, Actions& out) {
  const std::string& previous = node().endpoints[std::exchange(moved_from_, node().at)];
  if (const Greeting& last = node().greeting; !last.id.is_zero()) {
    if (last.id != greeting.id) subscriptions_.on_other_node();
    out.has_uncounted_gap = (last.id != greeting.id || last.incarnation != greeting.incarnation) &&
                            subscriptions_.any_established();
  }
  change_node(calls_, node(), previous, greeting, out.completions);
  failover_.on_offline();  // Nothing may be sent before send_all_again().
  sender_.close_batch(now);
  const bool had_parked = node().parks_calls();
  failover_.on_online(now, greeting);
  apply_owner_rule(had_parked, false, out);
  greeting_deadline_ = kNever;
  frames_.clear();
  frames_.address_to(greeting);
  sender_.transfers() = {};
  alive_at_ = now;
  write_unawaited(subscriptions_.compare({}, out.missed));
  sender_.send_all_again(now);
  if (sender_.awaits_greeting()) say_hello(now);
}

// After each greeting. `online` is the state before that greeting.
void Session::apply_owner_rule(bool had_parked, bool online, Actions& out) {
  const auto is_parked = [](const OpenCall& call) { return call.parked; };
  failover_.set_awaits_owner(may_find_owner(node().greeting) && calls_.any_of(is_parked));
  if (!node().parks_calls()) {
    if (had_parked) release_parked(calls_, node().greeting, online, out.completions);
  } else if (!node().has_fallbacks() && node().rule.is_hopeless(node().greeting)) {
    fail_held(calls_.last_number(), out);
  }
}

// Fails the held calls up to number `last`, none of which has been sent.
void Session::fail_held(std::uint64_t last, Actions& out) {
  calls_.fail_if(
      [&](std::uint64_t number, const OpenCall& call) -> std::optional<Error> {
        if (number > last || !node().holds(call.request.call)) return std::nullopt;
        return Error{Code::kUnreachable, node().rule.why_refused(node().greeting)};
      },
      out.completions);
}

void Session::on_broken(MonoTime now, Actions& out) {
  greeting_deadline_ = kNever;
  failover_.on_offline();
  sender_.close_batch(now);
  hello_at_ = {};
  heard_revocations_ = 0;
  for (auto& [number, call] : calls_) {
    ++call.breaks;
    call.left_in_connection = call.sent;
  }
  frames_.clear();
  fail_unrepeatable(calls_, "the connection to the node at " + node().endpoint() + " broke",
                    out.completions);
}

void Session::on_refused(const Error& why, Actions& out) {
  calls_.fail_if(
      [&](std::uint64_t, const OpenCall& call) {
        auto error = call.error(node().online, why.message);
        return error.code == Code::kOutcomeUnknown ? error : why;
      },
      out.completions);
  subscriptions_.clear();
  out.refusal = why;
}

void Session::close(MonoTime now, Actions& out) {
  sender_.close_batch(now);
  for (const auto& [number, call] : calls_) sender_.cancel_at_node(number, call);
  if (node().online) write_unawaited(subscriptions_.end_all());  // The node would only pause them.
  calls_.fail_if(
      [](std::uint64_t, const OpenCall& call) {
        auto error = call.error(false, "the client was closed");
        if (error.code != Code::kOutcomeUnknown) error.code = Code::kClosed;
        return error;
      },
      out.completions);
}

void Session::on_dialled(MonoTime now) {
  greeting_deadline_ = now + options_.timeout;
  say_hello(now);
}

void Session::fail_unsent(const Error& why, std::uint64_t last, Actions& out) {
  greeting_deadline_ = kNever;
  calls_.fail_if(
      [&](std::uint64_t number, const OpenCall& call) {
        return call.sent || number > last ? std::nullopt : std::optional(why);
      },
      out.completions);
}

// --- Timers.

void Session::tick(MonoTime now, Actions& out) {
  const bool is_overdue = sender_.tick(now, out.completions);
  if (is_overdue || says_hello() || now >= next_revocation_check()) say_hello_if_due(now);
  if (node().online && now - alive_at_ >= kRepeatEvery) say_alive(now);
}

MonoTime Session::next_timer(MonoTime now) const {
  auto next = std::min(sender_.next_timer(), next_revocation_check());
  if (says_hello()) next = std::min(next, hello_at_ + kRepeatEvery);
  if (node().has_fallbacks())
    next = std::min(next, failover_.next_decision(calls_, !subscriptions_.empty()));
  if (is_in_use()) next = std::min(next, (node().online ? alive_at_ : now) + kRepeatEvery);
  return next;
}

MonoTime Session::next_revocation_check() const {
  const bool asks = own_revocations_ != 0 && node().online && node().greeting.security != "plain";
  return asks ? hello_at_ + kAskForRevocations : kNever;
}

// Whether a hello is due each second. With several endpoints, the search says hello while offline.
bool Session::says_hello() const {
  if (node().has_fallbacks()) return node().online;
  if (!node().online) return is_in_use() || greeting_deadline_ != kNever;
  return node().parks_calls() || node().rule.has_demand() || sender_.awaits_greeting() ||
         (!calls_.empty() && may_find_owner(node().greeting));
}

void Session::say_hello_if_due(MonoTime now) {
  if (now - hello_at_ >= kRepeatEvery) say_hello(now);
}

void Session::say_hello(MonoTime now) {
  hello_at_ = now;
  if (hellos_.size() == kMostOpenHellos) hellos_.erase(hellos_.begin());
  const auto number = calls_.new_number();
  hellos_.emplace(number, now);
  failover_.on_hello_sent(now);
  const auto revocations = heard_revocations_ != 0 ? heard_revocations_ : own_revocations_;
  frames_.write_hello(number, {options_.user, node().rule.set(), revocations});
}

void Session::say_alive(MonoTime now) {
  alive_at_ = now;
  write_unawaited(subscriptions_.ask_for_repeats(now));
  if (is_in_use()) frames_.write_alive({subscriptions_.digest()});
}

// If one of these calls is lost, the next comparison of the subscriptions shows that.
void Session::write_unawaited(std::vector<call::Any> calls) {
  for (call::Any& call : calls) frames_.write(calls_.new_number(), call);
}

// --- Several endpoints.

void Session::choose_node(MonoTime now, const Failover::SearchResult& found, Actions& out) {
  using Decision = Failover::Decision;
  switch (failover_.decide(now, found, calls_, !subscriptions_.empty())) {
    case Decision::kNone: return;
    case Decision::kMove: return move_to(now, failover_.next_node(), out);
    case Decision::kStay: return sender_.send_adds(now);
    case Decision::kNoNode: return on_no_node(found->error(), out);
    case Decision::kOwnerMissing: return fail_held(last_call_before_search_, out);
    case Decision::kSearch:
      last_call_before_search_ = calls_.last_number();
      out.search = plan_search(failover_.search_order());
  }
}

void Session::on_no_node(const Error& why, Actions& out) {
  if (why.code == Code::kForbidden || why.reason == Reason::kOtherVersion)
    return on_refused(why, out);
  // A client that has never had a node probably has wrong endpoints. Any other client waits for its
  // nodes to return.
  if (node().greeting.id.is_zero()) return fail_unsent(why, last_call_before_search_, out);
  for (auto& [number, call] : calls_) call.wait_cause = why.message;
}

SearchPlan Session::first_search() const {
  std::vector<std::size_t> order(options_.endpoints.size());
  std::iota(order.begin(), order.end(), 0);
  return plan_search(std::move(order));
}

SearchPlan Session::plan_search(std::vector<std::size_t> order) const {
  const Greeting& known = node().greeting;
  const auto& cluster = known.id.is_zero() ? options_.cluster : known.cluster;
  return {options_.endpoints, std::move(order), cluster,         options_.user,
          options_.timeout,   node().rule,      own_revocations_};
}

void Session::move_to(MonoTime now, const FoundNode& found, Actions& out) {
  leave_node(calls_, node(), found.greeting, out.completions);
  moved_from_ = node().at;
  failover_.move_to(found.endpoint);
  blobs_.clear();
  hello_at_ = now;
  hellos_.clear();
  out.move_to = found.endpoint;
  heard_revocations_ = 0;
  take_revocations(out.greeting.emplace(found.greeting), out);
}

}  // namespace headrace::client
