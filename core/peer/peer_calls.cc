// The calls that a node takes from its program, or passes on to the event plane and the daemon.
#include "core/base/check.h"
#include "core/peer/node_service.h"
#include "core/peer/peer.h"

namespace headrace {

void Peer::ask(const Now& now, CallNumber number, call::Any call, Deadline deadline) {
  at(now);
  follow_listening();
  router_.ask(number, std::move(call), deadline);
}

void Peer::forget_call(CallNumber number) { router_.forget(number); }

void Peer::serve(Ticket ticket, call::Any& call) { service_->serve(ticket, call); }

void Peer::served(Ticket ticket, const Result<Bytes>& body, const WriteBatch& rows) {
  After after;
  if (!rows.empty()) {
    HEADRACE_CHECK(node_.config.has_store);
    turn_.batch(Level::kDisk).append(rows);
    after = turn_.after(Level::kDisk);
  }
  if (!body) return router_.close_call(ticket, fail(body.error()), after);
  router_.close_call(ticket, *body, after);
}

void Peer::on_client_gone(const Now&, BytesView client) {
  router_.on_client_gone(Bytes(client));
}

void Peer::client_event(std::uint64_t subscription, const wire::ClientEventMessage& event) {
  router_.subscriptions().send(subscription, event);
}

}  // namespace headrace
