#include "core/engine/workflow/fact_spreader.h"

#include <algorithm>

#include "core/base/timers/owners.h"
#include "core/store/meta.h"

namespace headrace {
namespace {

constexpr std::size_t kFactsAtOnce = call::ExchangeFacts::kMostFacts;

}  // namespace

call::ExchangeFacts::Reply FactSpreader::answer(const call::ExchangeFacts& call) {
  call::ExchangeFacts::Reply reply;
  for (const FactKey& key : call.obsolete) {
    // Deleting a fact before it is applied here would let its jobs run.
    if (const auto* entry = facts_.find(key); entry != nullptr && entry->is_applied) erase(key);
  }
  for (const WorkflowFact& fact : call.facts) {
    facts_.receive(turn_, fact);
    const auto& entry = facts_.all().at(fact.key);
    reply.progress.push_back(
        {entry.is_applied, facts_.partners(fact.key.root, fact.since), entry.refused_kill});
  }
  if (!call.list_after) return reply;
  for (auto at = facts_.all().upper_bound(*call.list_after);
       at != facts_.all().end() && reply.listed.size() < kFactsAtOnce; ++at)
    reply.listed.push_back(at->second.fact);
  return reply;
}

void FactSpreader::on_member(const NodeId& member, bool asks) {
  if (asks) recipients_[member].list_after = FactKey{};
  if (!recipients_.empty() || !spreads_.empty()) advance_at_ = turn_.mono;
}

void FactSpreader::set_successor(const NodeId& successor) {
  const Recipient* next = successor.is_zero() ? nullptr : &recipients_[successor];
  if (std::exchange(successor_, next) == next || next == nullptr) return;
  // Even the facts of other origins go to the successor, which gets the jobs that they cover.
  for (const auto& [key, entry] : facts_.all()) {
    facts_.spread(key);
    if (!spreads_.contains(key) || spreads_.at(key).serial > next->told)
      facts_.unshared().insert(key);
  }
}

bool FactSpreader::awaits_lists() const {
  return std::ranges::any_of(recipients_, [this](const auto& one) {
    return one.second.list_after && !owners_.has_left(one.first);
  });
}

void FactSpreader::after_telling(const NodeId& owner, std::function<void(bool)> then) {
  take_new_facts();
  Recipient& recipient = recipients_[owner];
  if (!has_news(recipient) && facts_.unreleased().empty()) return then(true);
  recipient.unreleased.clear();
  for (const auto& [stop, due] : facts_.unreleased()) recipient.unreleased.push_back(stop);
  recipient.waiter = std::move(then);
  recipient.awaited = last_serial_;
  advance_at_ = turn_.mono;
}

// An owner that has left cannot say where it has sent jobs.
void FactSpreader::find_unconfirmed(const FactKey& key, call::ConfirmStops::Reply& reply) const {
  const auto* entry = facts_.find(key);
  if (entry == nullptr) return;
  const auto add = [](std::vector<NodeId>& owners, const NodeId& owner) {
    if (std::ranges::count(owners, owner) == 0) owners.push_back(owner);
  };
  const NodeId& self = facts_.conditions.self;
  const auto spread = spreads_.find(key);
  // Until the spreading begins, nobody knows which other owners must confirm.
  if (!entry->is_applied || spread == spreads_.end()) add(reply.busy, self);
  if (spread == spreads_.end()) return;
  for (const auto* why : {&entry->refused_kill, &spread->second.refused_kill}) {
    if (!why->empty()) reply.refused_kill = *why;
  }
  std::set<NodeId> needed = spread->second.partners;
  for (const NodeId& owner : facts_.partners(key.root, entry->fact.since)) needed.insert(owner);
  // The origin may have covered jobs, although it has exchanged none with this owner.
  needed.insert(entry->fact.origin);
  needed.erase(self);
  const auto has_left = [this](const NodeId& owner) { return owners_.has_left(owner); };
  if (entry->fact.everywhere || std::ranges::any_of(needed, has_left)) {
    for (const NodeId& owner : owners_.list()) needed.insert(owner);
  }
  const auto serial = spread->second.serial;
  for (const NodeId& owner : needed) {
    const auto at = recipients_.find(owner);
    const bool has_confirmed = at != recipients_.end() && at->second.told >= serial &&
                               !at->second.unapplied.contains(serial);
    if (!has_confirmed && !has_left(owner))
      add(owners_.is_online(owner) ? reply.busy : reply.offline, owner);
  }
}

bool FactSpreader::is_idle() const {
  return facts_.to_spread().empty() && std::ranges::none_of(recipients_, [this](const auto& one) {
           return has_news(one.second) && !one.second.calls.has_failed() &&
                  owners_.is_online(one.first);
         });
}

MonoTime FactSpreader::next_timer() const {
  if (!facts_.to_spread().empty()) return turn_.mono;
  return std::min(advance_at_, facts_.all().empty() ? kNever : review_at_);
}

void FactSpreader::end_turn() {
  if (turn_.mono < next_timer()) return;
  if (review_at_ <= turn_.mono) review();
  take_new_facts();
  advance_at_ = kNever;
  for (const NodeId& owner : owners_.list()) recipients_.try_emplace(owner);
  for (auto& [owner, recipient] : recipients_) {
    if (!recipient.calls.is_open()) advance(owner, recipient);
  }
}

void FactSpreader::take_new_facts() {
  for (const FactKey& key : std::exchange(facts_.to_spread(), {})) {
    if (!spreads_.try_emplace(key, Spread{last_serial_ + 1}).second) continue;
    by_serial_[++last_serial_] = key;
    advance_at_ = turn_.mono;
  }
}

void FactSpreader::advance(const NodeId& owner, Recipient& recipient) {
  const bool is_online = owners_.is_online(owner);
  wake_waiter(recipient, is_online);
  // These keys would pile up during a long absence. The owner deletes such facts itself later.
  if (!is_online) return recipient.obsolete.clear();
  const bool is_urgent = has_news(recipient) || recipient.list_after || !recipient.obsolete.empty();
  if (!is_urgent && recipient.unapplied.empty()) return;
  // A stop must not wait for the next poll, but a refusing owner must not be called without a break.
  const bool may_skip_pause = is_urgent && !recipient.calls.has_failed();
  if (may_skip_pause || turn_.mono >= recipient.calls.due()) return exchange(owner, recipient);
  advance_at_ = std::min(advance_at_, recipient.calls.due());
}

void FactSpreader::wake_waiter(Recipient& recipient, bool is_online) const {
  // A stop gets its serial only at its release, so the waiter's goal must move up to that serial.
  auto& stops = recipient.unreleased;
  for (; !stops.empty() && !facts_.unreleased().contains(stops.back()); stops.pop_back())
    recipient.awaited = last_serial_;
  // The awaited fact may have been deleted, and `told` would then never reach its serial.
  const bool has_all = !has_news(recipient) || recipient.told >= recipient.awaited;
  const bool is_told = stops.empty() && has_all;
  if (recipient.waiter && (is_told || !is_online)) std::exchange(recipient.waiter, {})(is_told);
}

// Facts that the owner has not applied get only half of the room, so that they cannot hold up new
// facts. They take turns, so that a few blocked facts cannot hide the progress of the others.
std::vector<std::uint64_t> FactSpreader::choose_facts(Recipient& recipient) const {
  std::vector<std::uint64_t> serials;
  auto open = recipient.unapplied.upper_bound(recipient.polled);
  for (; open != recipient.unapplied.end() && serials.size() < kFactsAtOnce / 2; ++open)
    serials.push_back(*open);
  recipient.polled = open != recipient.unapplied.end() ? serials.back() : 0;
  for (auto at = by_serial_.upper_bound(recipient.told);
       at != by_serial_.end() && serials.size() < kFactsAtOnce; ++at)
    serials.push_back(at->first);
  return serials;
}

void FactSpreader::exchange(const NodeId& owner, Recipient& recipient) {
  call::ExchangeFacts call{.at = owner, .list_after = recipient.list_after};
  const auto serials = choose_facts(recipient);
  for (const auto serial : serials) call.facts.push_back(facts_.find(by_serial_.at(serial))->fact);
  for (auto& keys = recipient.obsolete; !keys.empty() && call.obsolete.size() < kFactsAtOnce;
       keys.pop_back())
    call.obsolete.push_back(keys.back());

  const auto replied = [this, &recipient, serials, after = call.list_after](Turn&,
                                                                            const auto& reply) {
    if (reply) on_reply(recipient, serials, *reply);
    // If the list was asked for anew meanwhile, advancing would skip its first pages.
    if (reply && after && recipient.list_after == after) {
      const bool is_last = reply->listed.size() < kFactsAtOnce;
      recipient.list_after = is_last ? std::nullopt : std::optional(reply->listed.back().key);
    }
    recipient.pause = timers::kFactPauses.after(recipient.pause);
    recipient.calls.pause_until(turn_.mono + recipient.pause);
    advance_at_ = turn_.mono;
  };
  // A power loss must not undo a fact that another owner has obeyed.
  if (has_news(recipient)) meta::touch(turn_.batch(Level::kDisk));
  recipient.calls.begin();
  turn_.when(has_news(recipient) ? turn_.after(Level::kDisk) : After{},
             [this, &recipient, call, replied](Turn&) {
               calls_.ask<call::ExchangeFacts::Reply>(recipient.calls, call, replied);
               recipient.calls.end();
             });
}

void FactSpreader::on_reply(Recipient& recipient, const std::vector<std::uint64_t>& serials,
                            const call::ExchangeFacts::Reply& reply) {
  for (const WorkflowFact& fact : reply.listed) facts_.receive(turn_, fact);
  for (std::size_t i = 0; i < serials.size(); ++i) {
    const FactProgress& progress = reply.progress[i];
    // The owner is making progress, and a caller may be waiting for the rest.
    if (progress.is_applied || serials[i] > recipient.told) recipient.pause = {};
    recipient.told = std::max(recipient.told, serials[i]);
    const auto key = by_serial_.find(serials[i]);
    // The fact may have been deleted during the call.
    if (key == by_serial_.end()) continue;
    // While this owner leaves, only the copy at its successor is sure to stay with the jobs.
    if (successor_ == nullptr || successor_ == &recipient) facts_.unshared().erase(key->second);
    Spread& spread = spreads_.at(key->second);
    spread.partners.insert(progress.partners.begin(), progress.partners.end());
    if (!progress.refused_kill.empty()) spread.refused_kill = progress.refused_kill;
    progress.is_applied ? void(recipient.unapplied.erase(serials[i]))
                        : void(recipient.unapplied.insert(serials[i]));
  }
}

// Successive calls walk through all facts.
void FactSpreader::review() {
  review_at_ = turn_.mono + timers::kFactPauses.longest;
  auto at = facts_.all().upper_bound(reviewed_);
  for (std::size_t i = 0; i < kFactsAtOnce && at != facts_.all().end(); ++i) {
    reviewed_ = at->first;
    const auto age = turn_.mono - at++->second.stored_at;
    if (age < timers::kFactKeptFor) continue;
    if (age >= timers::kFactAdoptedAfter) facts_.spread(reviewed_);
    call::ConfirmStops::Reply open;
    find_unconfirmed(reviewed_, open);
    // An owner that has not confirmed could still bring a covered job, which would then run.
    if (!open.busy.empty() || !open.offline.empty()) continue;
    for (auto& [owner, recipient] : recipients_) recipient.obsolete.push_back(reviewed_);
    erase(reviewed_);
    // At the slow pace, facts could be declared faster than they are deleted.
    review_at_ = turn_.mono + timers::kFactPauses.first;
  }
  if (at == facts_.all().end()) reviewed_ = {};
}

void FactSpreader::erase(const FactKey& key) {
  facts_.erase(turn_, key);
  const auto spread = spreads_.extract(key);
  if (!spread) return;
  by_serial_.erase(spread.mapped().serial);
  for (auto& [owner, recipient] : recipients_) recipient.unapplied.erase(spread.mapped().serial);
}

}  // namespace headrace
