#include "core/base/invariant.h"
#include "core/router/call_router.h"

namespace headrace {

void PendingCalls::invariants() const {
  std::size_t remote = 0, indexed = 0, bytes = 0, limited = 0;
  for (const auto& [ticket, call] : calls_) {
    HEADRACE_INVARIANT(ticket <= last_, "A ticket is never given twice.");
    HEADRACE_INVARIANT(call.state == State::kHere || call.question != nullptr,
                       "A forwarded call keeps its question, so that it can be repeated.");
    HEADRACE_INVARIANT(
        call.state == State::kHere || call.caller.kind != Caller::Kind::kNode ||
            call.to.is_zero() || (call.relayable && !call.relays),
        "The call of another node goes only to this node's owner, or straight to its addressee.");
    HEADRACE_INVARIANT(call.deadline == kNever || deadlines_.contains(call.deadline),
                       "Each deadline has a timer.");
    HEADRACE_INVARIANT(call.ask_at == kNever || asks_.contains(call.ask_at),
                       "Each planned repeat has a timer.");
    HEADRACE_INVARIANT(!call.split || call.split->unanswered > 0,
                       "A joined add is closed with the answer for its last job.");
    bytes += call.forwarded_bytes;
    if (!holder_of(call.caller.identity).empty()) ++limited;
    if (call.caller.kind == Caller::Kind::kProgram || call.part_of != 0) continue;
    ++remote;
    HEADRACE_INVARIANT(repeated(call.caller) == ticket,
                       "A repeat of a remote call finds the call in progress.");
  }
  HEADRACE_INVARIANT(bytes == forwarded_bytes_, "The bytes of forwarded adds are counted once.");
  HEADRACE_INVARIANT(limited == call_shares_.total() + wait_shares_.total(),
                     "Each call of a limited client is counted.");
  for (const auto& [name, source] : open_) indexed += source.calls.size();
  HEADRACE_INVARIANT(indexed == remote, "Only calls in progress are indexed by their caller.");
  for (const auto& [job, tickets] : waiters_) {
    for (const auto ticket : tickets) {
      const auto call = calls_.find(ticket);
      HEADRACE_INVARIANT(call != calls_.end() && call->second.waits == job,
                         "Each waiter of a job is a call in progress that waits for this job.");
    }
  }
  HEADRACE_INVARIANT(refused_.size() == refusals_.size(), "Each refusal is forgotten in its turn.");
}

void ClientSubscriptions::invariants() const {
  std::size_t count = 0;
  for (const auto& [routing_id, client] : clients_) {
    count += client.subscriptions.size();
    for (const auto& [theirs, ours] : client.subscriptions) {
      const auto at = subscriptions_.find(ours);
      HEADRACE_INVARIANT(at != subscriptions_.end() && at->second.client == routing_id &&
                             at->second.theirs == theirs,
                         "The events of a subscription go to the client that made it.");
    }
  }
  HEADRACE_INVARIANT(count == size(), "Each subscription belongs to a client, or is paused.");
  HEADRACE_INVARIANT(clients_.empty() || next_client_check_ != kNever,
                     "A timer watches the clients for silence.");
}

void LargePayloads::invariants(const Membership& membership) const {
  for (const auto& [source, pieces] : blobs_) {
    const bool is_node = source.size() == NodeId{}.raw().size();  // A routing ID is longer.
    HEADRACE_INVARIANT(!is_node || membership.find(NodeId::from_raw(source)) != nullptr,
                       "No piece of a payload is kept for a node that is forgotten.");
  }
}

void CallRouter::invariants() const {
  payloads_.invariants(node_.membership);
  pending_calls_.invariants();
  subscriptions_.invariants();
  HEADRACE_INVARIANT(!node_.config.is_replica_set || !forwards_adds(),
                     "A replica set uses no other node as its owner.");
  HEADRACE_INVARIANT(routing_.choice().chosen() != node_.config.id,
                     "A node forwards no call to itself.");
}

}  // namespace headrace
