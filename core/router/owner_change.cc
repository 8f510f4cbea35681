// How the open calls get through a change of the node's owner.
#include <algorithm>

#include "core/router/call_router.h"

namespace headrace {

void CallRouter::review_owner() {
  const NodeId wanted = routing_.choice().wanted();
  const auto before = routing_.choice().chosen();
  const bool was_elsewhere = routing_.choice().is_elsewhere();
  const bool was_changing = routing_.choice().is_changing();
  routing_.choice().review();
  if (wanted != routing_.choice().wanted()) node_.renew_advert();
  if (was_elsewhere && !routing_.choice().is_elsewhere()) return serve_forwarded_calls_here();
  const auto& owner = routing_.choice().chosen();
  if (owner && (owner != before || (was_changing && !routing_.choice().is_changing())))
    on_reachable(*owner);
}

void CallRouter::change_owner() {
  review_owner();  // An answer may have shown that the old owner stays.
  if (!routing_.choice().next()) return;
  const NodeId old = *routing_.choice().chosen();
  const auto is_open_there = [&](Ticket ticket) {
    const PendingCalls::Entry& call = pending_calls_.at(ticket);
    return call.to.is_zero() && call.changes && call.state == PendingCalls::State::kAsked;
  };
  const bool may_answer =
      node_.is_live(old) && (node_.owners.is_set(old) || !routing_.choice().successor_of(old));
  if (may_answer && std::ranges::any_of(pending_calls_.forwarded(), is_open_there)) return;
  routing_.choice().end_change();
  if (const auto& owner = routing_.choice().chosen()) return on_reachable(*owner);
  serve_forwarded_calls_here();
}

void CallRouter::serve_forwarded_calls_here() {
  for (const auto ticket : pending_calls_.forwarded()) {
    const PendingCalls::Entry* call = pending_calls_.find(ticket);
    if (call == nullptr || !call->to.is_zero() || call->seeks_anew) continue;
    if (call->changes && call->state == PendingCalls::State::kAsked) {
      overdue(ticket);  // The previous owner may have done it.
    } else {
      serve_here(ticket);
    }
  }
}

void CallRouter::serve_here(Ticket ticket) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  const auto question = std::move(call.question);
  pending_calls_.adds().give_up(ticket);
  pending_calls_.count_forwarded(ticket, 0);
  pending_calls_.wait_no_longer(ticket);
  pending_calls_.ask_at(ticket, kNever);
  call.state = PendingCalls::State::kHere;
  call.part.reset();
  call.searched.reset();
  if (auto may = store_->accepts(*question); !may) return close_call(ticket, fail(may.error()));
  serve_at_store(ticket, *question);
}

}  // namespace headrace
