#include "core/router/pending_calls.h"

#include <algorithm>
#include <string>
#include <utility>

#include "headrace/limits/clients.h"
#include "headrace/limits/events.h"
#include "headrace/limits/node.h"
#include "headrace/limits/shares.h"

namespace headrace {
namespace {

bool is_request_call(const call::Any& call) {
  const auto* event = std::get_if<call::Publish>(&call);
  return event != nullptr && event->answers != call::Publish::Answers::kNone;
}

// Such calls count against their credential's share, and not against the node that forwards them.
bool is_on_behalf(const Caller& caller) {
  return caller.kind == Caller::Kind::kNode && is_limited(caller.identity);
}

// Whether the call may use the reserved places. A greeting is answered at once. The role node may
// also inspect and manage nodes, which includes revoking the credential that fills the table.
bool may_use_reserve(const Caller& caller, const call::Any& call) {
  const auto server = std::visit([](const auto& which) { return which.kServer; }, call);
  if (server != call::Server::kNode) return false;
  const auto action = call::action_of(call);
  return action == call::Action::kConnect ||
         (!is_limited(caller.identity) &&
          (action == call::Action::kRead || action == call::Action::kManage));
}

}  // namespace

PendingCalls::PendingCalls()
    : call_shares_(limits::kPendingCalls, limits::kCredentialCalls, "calls in progress"),
      wait_shares_(limits::kPendingCalls, limits::kCredentialCalls, "calls that wait for jobs"),
      request_shares_(limits::kOpenRequests, limits::kCredentialRequests, "open requests") {}

Result<void> PendingCalls::has_room(const Caller& caller, const call::Any& call) const {
  const bool waits = std::holds_alternative<call::WaitJob>(call);
  const auto count = waits ? waits_ : calls_.size() - waits_;
  if (may_use_reserve(caller, call) && count < limits::kPendingCalls + limits::kReservedCalls)
    return {};
  constexpr std::string_view kRemedy = "try again when some have finished";
  const auto holder = holder_of(caller.identity);
  auto share = (waits ? wait_shares_ : call_shares_).check(holder, 1, kRemedy);
  if (share && is_request_call(call)) share = request_shares_.check(holder, 1, kRemedy);
  if (!share) return share;
  const auto open = open_.find(caller.source());
  if (open != open_.end() && !is_on_behalf(caller) &&
      open->second.calls.size() - open->second.on_behalf - (waits ? 0 : open->second.waits) >=
          limits::kClientCalls) {
    return fail(Code::kFull, std::to_string(limits::kClientCalls) +
                                 " calls of this client are in progress, which is the limit: try "
                                 "again when some have finished");
  }
  if (count < limits::kPendingCalls) return {};
  return fail(Code::kFull,
              std::to_string(limits::kPendingCalls) +
                  " calls are in progress at this node, which is the limit: try again later");
}

std::optional<Ticket> PendingCalls::repeated(const Caller& caller) const {
  const auto open = open_.find(caller.source());
  if (open == open_.end()) return {};
  const auto at = open->second.calls.find(caller.call);
  return at == open->second.calls.end() ? std::nullopt : std::optional(at->second);
}

void PendingCalls::refuse(const Caller& caller, const Error& why, std::size_t part) {
  const auto [at, fresh] = refused_.try_emplace({caller.source(), caller.call, part}, why);
  if (fresh) refusals_.push_back(at);
  if (refusals_.size() <= limits::kClientCalls) return;
  refused_.erase(refusals_.front());
  refusals_.pop_front();
}

const Error* PendingCalls::refused(const Caller& caller, std::size_t part) const {
  const auto at =
      refused_.empty() ? refused_.end() : refused_.find({caller.source(), caller.call, part});
  return at == refused_.end() ? nullptr : &at->second;
}

bool PendingCalls::has_refused_part(const Caller& caller) const {
  return !refused_.empty() && refused_.lower_bound({caller.source(), caller.call, 1}) !=
                                  refused_.upper_bound({caller.source(), caller.call, SIZE_MAX});
}

bool PendingCalls::is_in_order(const Caller& caller, call::Any& call) {
  const auto* follows = call::follows_of(call);
  return follows == nullptr || add_gate_.passes(caller.source(), caller.call, *follows);
}

Ticket PendingCalls::open(Caller caller, MonoTime deadline, std::size_t parts) {
  const auto ticket = ++last_;
  last_ += parts;
  return open_as(ticket, std::move(caller), deadline);
}

void PendingCalls::end_round(MonoTime now, Ticket ticket, const JobId& job) {
  const bool all_are_old = std::exchange(round_ended_, now) + kNextRoundWithin <= now;
  if (all_are_old || ended_rounds_.size() >= limits::kPendingCalls) ended_rounds_.clear();
  ended_rounds_.emplace(job, std::pair(ticket, now));
}

Ticket PendingCalls::open_round(MonoTime now, Caller caller, MonoTime deadline, const JobId& job) {
  while (const auto round = ended_rounds_.extract(job)) {
    const auto [ticket, ended] = round.mapped();
    if (now < ended + kNextRoundWithin) return open_as(ticket, std::move(caller), deadline);
  }
  return open(std::move(caller), deadline);
}

Ticket PendingCalls::open_as(Ticket ticket, Caller caller, MonoTime deadline) {
  if (caller.kind != Caller::Kind::kProgram) {
    Source& source = open_[caller.source()];
    source.calls.emplace(caller.call, ticket);
    if (is_on_behalf(caller)) ++source.on_behalf;
    call_shares_.take(holder_of(caller.identity), 1);
  }
  if (caller.kind == Caller::Kind::kProgram && caller.call != 0) of_program_[caller.call] = ticket;
  calls_[ticket].caller = std::move(caller);
  set_deadline(ticket, deadline);
  return ticket;
}

void PendingCalls::classify(Ticket ticket, const call::Any& call) {
  Entry& entry = at(ticket);
  const auto holder = holder_of(entry.caller.identity);
  entry.request = is_request_call(call);
  entry.only_reads = call::only_reads(call);
  entry.is_wait = std::holds_alternative<call::WaitJob>(call);
  if (entry.request) request_shares_.take(holder, 1);
  if (entry.is_wait) {
    ++waits_;
    call_shares_.release(holder, 1);
    wait_shares_.take(holder, 1);
  }
  if (!entry.only_reads || entry.caller.kind == Caller::Kind::kProgram) return;
  Source& source = open_.at(entry.caller.source());
  ++source.reads;
  if (entry.is_wait && !is_on_behalf(entry.caller)) ++source.waits;
}

void PendingCalls::split(Ticket ticket) {
  Entry& joined = at(ticket);
  call_shares_.take(holder_of(joined.caller.identity), joined.ids.size());
  for (Ticket part = ticket + 1; part <= ticket + joined.ids.size(); ++part) {
    calls_.emplace(part, Entry{.caller = joined.caller, .changes = true, .part_of = ticket});
    set_deadline(part, joined.deadline);
  }
  adds_.give_up(ticket);
  joined.split = std::make_unique<Split>(Split{{joined.ids}, joined.ids.size()});
  joined.state = State::kHere;
  joined.changes = false;  // Only the answers of its jobs end the call.
  joined.deadline = kNever;
  joined.question.reset();
}

const PendingCalls::Entry& PendingCalls::first_part(Ticket ticket) const {
  const Entry& call = calls_.at(ticket);
  for (std::size_t i = 1; call.split && i <= call.ids.size(); ++i) {
    if (const auto part = calls_.find(ticket + i); part != calls_.end()) return part->second;
  }
  return call;
}

void PendingCalls::count_forwarded(Ticket ticket, std::size_t bytes) {
  forwarded_bytes_ += bytes - std::exchange(at(ticket).forwarded_bytes, bytes);
}

PendingCalls::Entry* PendingCalls::find(Ticket ticket) {
  const auto at = calls_.find(ticket);
  return at == calls_.end() ? nullptr : &at->second;
}

std::optional<PendingCalls::Entry> PendingCalls::close(Ticket ticket) {
  const auto at = calls_.find(ticket);
  if (at == calls_.end()) return {};
  wait_no_longer(ticket);
  adds_.give_up(ticket);
  Entry call = std::move(at->second);
  calls_.erase(at);  // its times find nothing and are passed over
  forwarded_bytes_ -= call.forwarded_bytes;
  if (call.is_wait) --waits_;
  (call.is_wait ? wait_shares_ : call_shares_).release(holder_of(call.caller.identity), 1);
  if (call.request) request_shares_.release(holder_of(call.caller.identity), 1);
  if (call.part_of != 0) return call;
  if (call.caller.kind == Caller::Kind::kProgram) {
    of_program_.erase(call.caller.call);
    return call;
  }
  const auto open = open_.find(call.caller.source());
  open->second.calls.erase(call.caller.call);
  if (is_on_behalf(call.caller)) --open->second.on_behalf;
  if (call.is_wait && !is_on_behalf(call.caller)) --open->second.waits;
  if (call.only_reads) --open->second.reads;
  if (open->second.calls.empty()) open_.erase(open);
  return call;
}

std::optional<Ticket> PendingCalls::of_program(std::uint64_t number) const {
  const auto at = of_program_.find(number);
  return at == of_program_.end() ? std::nullopt : std::optional(at->second);
}

std::vector<PendingCalls::Entry> PendingCalls::close_all() {
  std::vector<Entry> calls;
  calls.reserve(calls_.size());
  for (auto& [ticket, call] : calls_) calls.push_back(std::move(call));
  calls_.clear();
  of_program_.clear();
  open_.clear();
  waits_ = 0;
  call_shares_.clear();
  wait_shares_.clear();
  request_shares_.clear();
  waiters_.clear();
  adds_ = {};
  forwarded_bytes_ = 0;
  return calls;
}

std::vector<Ticket> PendingCalls::forwarded() const {
  std::vector<Ticket> tickets;
  for (const auto& [ticket, call] : calls_) {
    if (call.state != State::kHere) tickets.push_back(ticket);
  }
  std::sort(tickets.begin(), tickets.end());
  return tickets;
}

std::vector<Ticket> PendingCalls::changing_or_waiting() const {
  std::vector<Ticket> tickets;
  for (const auto& [ticket, call] : calls_) {
    if (call.changes || call.waits) tickets.push_back(ticket);
  }
  std::sort(tickets.begin(), tickets.end());
  return tickets;
}

std::vector<Caller> PendingCalls::readers() const {
  std::vector<Caller> callers;
  for (const auto& [name, source] : open_) {
    if (source.reads > 0) callers.push_back(calls_.at(source.calls.begin()->second).caller);
  }
  return callers;
}

std::vector<Ticket> PendingCalls::reads_of(const Bytes& source) const {
  std::vector<Ticket> tickets;
  if (!open_.contains(source)) return tickets;
  for (const auto& [number, ticket] : open_.at(source).calls) {
    if (calls_.at(ticket).only_reads) tickets.push_back(ticket);
  }
  std::ranges::sort(tickets);
  return tickets;
}

void PendingCalls::wait_for(Ticket ticket, const JobId& job) {
  at(ticket).waits = job;
  // The list is sorted, because one client can wait for one job many thousands of times.
  auto& waiters = waiters_[job];
  waiters.insert(std::ranges::upper_bound(waiters, ticket), ticket);
}

void PendingCalls::wait_no_longer(Ticket ticket) {
  Entry& call = at(ticket);
  if (!call.waits) return;
  const auto waiters = waiters_.find(*std::exchange(call.waits, {}));
  if (waiters == waiters_.end()) return;
  const auto same = std::ranges::equal_range(waiters->second, ticket);
  waiters->second.erase(same.begin(), same.end());
  if (waiters->second.empty()) waiters_.erase(waiters);
}

std::vector<Ticket> PendingCalls::take_waiters(const JobId& job) {
  const auto at = waiters_.find(job);
  if (at == waiters_.end()) return {};
  auto tickets = std::move(at->second);
  waiters_.erase(at);
  return tickets;
}

void PendingCalls::set_deadline(Ticket ticket, MonoTime deadline) {
  at(ticket).deadline = deadline;
  if (deadline != kNever) deadlines_.emplace(deadline, ticket);
}

void PendingCalls::ask_at(Ticket ticket, MonoTime when) {
  at(ticket).ask_at = when;
  if (when != kNever) asks_.emplace(when, ticket);
}

std::vector<Ticket> PendingCalls::take(Times& times, MonoTime now, MonoTime Entry::*when) {
  std::vector<Ticket> due;
  while (!times.empty() && times.begin()->first <= now) {
    const auto ticket = times.begin()->second;
    times.erase(times.begin());
    Entry* call = find(ticket);
    if (call == nullptr || call->*when > now) continue;  // it is over, or put off
    call->*when = kNever;
    due.push_back(ticket);
  }
  return due;
}

std::vector<Ticket> PendingCalls::take_overdue(MonoTime now) {
  return take(deadlines_, now, &Entry::deadline);
}
std::vector<Ticket> PendingCalls::take_to_ask(MonoTime now) {
  return take(asks_, now, &Entry::ask_at);
}

MonoTime PendingCalls::next_timer() const {
  const auto first = [](const Times& times) {
    return times.empty() ? kNever : times.begin()->first;
  };
  return std::min({first(deadlines_), first(asks_), adds_.repeat_at()});
}

}  // namespace headrace
