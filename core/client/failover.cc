#include "core/client/failover.h"

#include <algorithm>

#include "core/base/backoff.h"
#include "core/base/text.h"
#include "core/base/timers/replicas.h"

namespace headrace::client {
namespace {

constexpr Millis kNodeIsSilent{2000};  // Without any frame after a hello.
constexpr Millis kSearchAgain{250};
constexpr Backoff kLooksForSet{kRepeatEvery, Millis{30'000}};
constexpr Millis kChangesFinishWithin{1000};

}  // namespace

void Failover::on_unanswered(MonoTime now, const OpenCall& call) {
  const Greeting& greeting = node_.greeting;
  const bool is_forwarded = !greeting.owner.is_zero() && greeting.owner != greeting.id;
  if (!node_.online || !is_forwarded || !call.sent || call.pauses) return;
  if (node_.holds(call.request.call)) return;
  // Through another node, these adds would overtake the earlier jobs.
  if (greeting.hands_over && call::adds(call.request.call)) return;
  stalls_.on_unanswered(now, call.request.call, call.bytes);
}

void Failover::on_greeting(MonoTime now, const Greeting& greeting) {
  if (greeting.owner_away) {
    owner_away_since_ = owner_away_since_.value_or(now);
    stalls_.stop_timers();  // The cause is known, and may be a failover of the set.
  } else {
    owner_away_since_.reset();
  }
  judge(greeting);
}

void Failover::on_online(MonoTime now, const Greeting& greeting) {
  owner_away_since_.reset();
  stalls_.on_moved(now);
  judge(greeting);
  node_.online = true;
}

void Failover::judge(const Greeting& greeting) {
  node_.greeting = greeting;
  node_.fit = node_.rule.fit(greeting);
  node_.rule.follow(greeting);
  if (!greeting.outside_set) look_for_set_every_ = kRepeatEvery;
}

MonoTime Failover::next_decision(const CallTable& calls, bool subscribes) const {
  if (is_searching_) return kNever;
  if (node_.is_leaving) return leave_by_;
  if (node_.online) {
    auto due = unheard_since_ ? *unheard_since_ + kNodeIsSilent : kNever;
    if (!calls.empty()) {
      due = std::min(due, node_.parks_calls() ? MonoTime{} : stalls_.due());
      if (owner_away_since_) due = std::min(due, *owner_away_since_ + timers::kNodeIsCutOff);
    }
    if (node_.fit == OwnerRule::Fit::kAllowed && node_.greeting.outside_set)
      due = std::min(due, look_for_set_at_);
    return std::max(due, search_again_at_);
  }
  if (calls.empty() && !subscribes) return kNever;
  // A client that dials on demand searches at once for each call, until it has had a node.
  return node_.greeting.id.is_zero() && calls.has_unsent() ? MonoTime{} : search_again_at_;
}

Failover::Decision Failover::decide(MonoTime now, const SearchResult& found, const CallTable& calls,
                                    bool subscribes) {
  if (node_.is_leaving) return leave_when_quiet(now, calls);
  if (!is_searching_) {
    stalls_.stop_old_timers(now);
    if (now < next_decision(calls, subscribes)) return Decision::kNone;
    plan_search(now);
    return Decision::kSearch;
  }
  const bool is_best = node_.fit == OwnerRule::Fit::kPreferred ||
                       (!node_.parks_calls() && !node_.greeting.outside_set);
  const bool has_recovered = is_best && node_.online && !unheard_since_ && !is_stuck(now);
  is_searching_ = !has_recovered && !found;
  if (has_recovered || !found) return Decision::kNone;
  search_again_at_ = now + kSearchAgain;
  const bool answers = node_.online && (!unheard_since_ || now < *unheard_since_ + kNodeIsSilent);
  if (*found) next_ = **found;
  if (answers) return weigh(now, *found, calls);
  if (*found) return Decision::kMove;
  // A search that began while the node was only silent has not tried that node.
  return order_.size() == node_.endpoints.size() ? Decision::kNoNode : Decision::kNone;
}

// The node that has just failed comes last, or not at all while it is connected.
void Failover::plan_search(MonoTime now) {
  is_searching_ = true;
  const bool had_node = !node_.greeting.id.is_zero();
  order_.clear();
  for (std::size_t index = 0; index < node_.endpoints.size(); ++index) {
    if (!had_node || index != node_.at) order_.push_back(index);
  }
  if (had_node && !node_.online) order_.push_back(node_.at);
  // The first node that answers may be cut off too, so each of the others gets its chance.
  if (node_.online && (is_stuck(now) || node_.awaits_owner))
    std::ranges::rotate(order_, order_.begin() + std::ptrdiff_t(++rotations_ % order_.size()));
}

// The current node answers hellos. The client leaves it only for a better owner, or for a node that
// may reach the same owner while calls stall or are parked here.
Failover::Decision Failover::weigh(MonoTime now, const Result<FoundNode>& found,
                                   const CallTable& calls) {
  look_for_set_at_ = now + look_for_set_every_;
  look_for_set_every_ = kLooksForSet.after(look_for_set_every_);
  const auto reaches = [&](const NodeId& owner) {
    return found && found->greeting.owner == owner && !found->greeting.owner_away;
  };
  const auto awaits_found_owner = [&](const OpenCall& call) {
    return call.parked && !call.owner.is_zero() && reaches(call.owner);
  };
  if (node_.awaits_owner && calls.any_of(awaits_found_owner)) return Decision::kMove;
  if (found && node_.rule.fit(found->greeting) > node_.fit) {
    if (node_.is_refused()) return Decision::kMove;
    leave_by_ = now + kChangesFinishWithin;
    node_.is_leaving = true;
    return leave_when_quiet(now, calls);
  }
  if (is_stuck(now) && reaches(node_.greeting.owner)) return Decision::kMove;
  stalls_.stop_timers();
  if (owner_away_since_) owner_away_since_ = now - timers::kNodeIsCutOff + kRepeatEvery;
  if (!node_.parks_calls()) return Decision::kNone;
  search_again_at_ = now + kRepeatEvery;
  return node_.rule.is_hopeless(node_.greeting) ? Decision::kOwnerMissing : Decision::kNone;
}

// Nothing has failed, so the move must not leave the outcome of a call unknown. If calls stay open,
// the client tries again after its next search.
Failover::Decision Failover::leave_when_quiet(MonoTime now, const CallTable& calls) {
  const bool must_wait = node_.online && calls.any_of([](const OpenCall& call) {
    return call.sent && (call::changes(call.request.call) || !call.request.repeatable());
  });
  if (must_wait && now < leave_by_) return Decision::kNone;
  node_.is_leaving = false;
  return must_wait ? Decision::kStay : Decision::kMove;
}

void Failover::move_to(std::size_t endpoint) {
  node_.online = false;
  node_.at = endpoint;
  node_.refusal.clear();
  unheard_since_.reset();
}

std::string Failover::why_late() const {
  if (!node_.refusal.empty())
    return "the node at " + node_.endpoint() + " cannot work: " + node_.refusal;
  const bool has_lost_node =
      !node_.online || (is_searching_ && (unheard_since_ || owner_away_since_));
  if (node_.has_fallbacks() && has_lost_node)
    return "none of the nodes at " + join_texts(node_.endpoints) + " answered in the time given";
  return "the node at " + node_.endpoint() +
         (node_.online || node_.greeting.id.is_zero()
              ? " did not answer in the time given"
              : " disconnected and did not reconnect before the timeout");
}

}  // namespace headrace::client
