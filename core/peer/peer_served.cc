// What a node answers by itself, and what it passes on to the event plane and the daemon around it: calls of
// clients, for the most part.
#include <algorithm>

#include "core/base/check.h"
#include "core/event/registration.h"
#include "core/peer/peer.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

constexpr std::chrono::seconds kClientSilence{10};

}  // namespace

void Peer::serve(const Now&, Ticket ticket, call::Hello&) {
  close_call(ticket, Greeting{config_.id, config_.incarnation, config_.name, config_.cluster,
                              config_.data_endpoint, config_.has_store, true});
}

void Peer::serve(const Now& now, Ticket ticket, call::ListMembers&) { close_call(ticket, members(now)); }

void Peer::serve(const Now&, Ticket ticket, call::ListRegistrations&) {
  close_call(ticket, events_.registrations());
}

void Peer::serve(const Now&, Ticket ticket, call::Publish& call) {
  turn_.act(box(ClientPublish{ticket, std::move(call)}));
}

void Peer::serve(const Now& now, Ticket ticket, call::Subscribe& call) {
  const Caller& caller = desk_.at(ticket).caller;
  if (auto wanted = to_registration(call.wanted); !wanted) return close_call(ticket, fail(wanted.error()));
  if (!clients_.contains(caller.client) && clients_.size() >= limits::kClients) {
    return close_call(ticket, fail(Code::kFull, std::to_string(limits::kClients) +
                                                    " clients have registrations at this node, which is the limit"));
  }
  Client& client = clients_[caller.client];
  client.heard = now.mono;
  next_client_check_ = std::min(next_client_check_, now.mono + kClientSilence);
  if (!client.subscriptions.contains(call.subscription)) {  // else a repeat
    if (client.subscriptions.size() >= limits::kClientSubscriptions) {
      return close_call(ticket, fail(Code::kFull, std::to_string(limits::kClientSubscriptions) +
                                                      " registrations of this client are active, which "
                                                      "is the limit: remove some, or use a "
                                                      "wildcard pattern"));
    }
    const auto number = ++last_subscription_;
    client.subscriptions[call.subscription] = number;
    subscriptions_[number] = {caller.client, call.subscription};
    turn_.act(box(ClientSubscribe{number, std::move(call.wanted)}));
  }
  close_call(ticket, Nothing{});
}

void Peer::serve(const Now&, Ticket ticket, call::Unsubscribe& call) {
  if (const auto client = clients_.find(desk_.at(ticket).caller.client); client != clients_.end()) {
    auto& subscriptions = client->second.subscriptions;
    if (const auto at = subscriptions.find(call.subscription); at != subscriptions.end()) {
      subscriptions_.erase(at->second);
      turn_.act(ClientUnsubscribe{at->second});
      subscriptions.erase(at);
    }
  }
  close_call(ticket, Nothing{});
}

// --- The daemon's.

void Peer::serve(const Now&, Ticket ticket, call::KeepRegistration& call) {
  turn_.act(box(ServeCall{ticket, std::move(call)}));
}
void Peer::serve(const Now&, Ticket ticket, call::ListKept& call) { turn_.act(box(ServeCall{ticket, call})); }
void Peer::serve(const Now&, Ticket ticket, call::RemoveKept& call) { turn_.act(box(ServeCall{ticket, call})); }

void Peer::served(Ticket ticket, const Result<Bytes>& body, const WriteBatch& rows) {
  After after;
  if (!rows.empty()) {
    HEADRACE_CHECK(config_.has_store);
    turn_.batch(Level::kDisk).append(rows);
    after = turn_.after(Level::kDisk);
  }
  if (!body) return close_call(ticket, fail(body.error()), after);
  close_call(ticket, *body, after);
}

// --- Clients that hear events.

void Peer::on_client_gone(const Now&, BytesView client) {
  const auto at = clients_.find(Bytes(client));
  if (at == clients_.end()) return;
  for (const auto& [theirs, ours] : at->second.subscriptions) {
    subscriptions_.erase(ours);
    turn_.act(ClientUnsubscribe{ours});
  }
  blobs_.erase(at->first);
  clients_.erase(at);
}

void Peer::client_event(std::uint64_t subscription, const wire::ClientEventMessage& event) {
  const auto at = subscriptions_.find(subscription);
  if (at == subscriptions_.end()) return;
  const auto& [client, theirs] = at->second;
  wire::ClientEventMessage copy = event;
  copy.subscription = theirs;
  if (copy.payload.inlined.size() > limits::kChunkBytes) {
    copy.payload.blob = turn_.next_blob();
    wire::cut_blob(copy.payload.blob, copy.payload.inlined, limits::kChunkBytes,
                   [&, to = client](Bytes piece) {
                     turn_.act(SendClient{to, std::move(piece)});
                   });
    copy.payload.inlined = {};
  }
  Bytes message;
  encode(message, copy);
  turn_.act(SendClient{client, std::move(message)});
}

void Peer::drop_silent_clients(const Now& now) {
  if (next_client_check_ > now.mono) return;
  next_client_check_ = kNever;
  for (auto at = clients_.begin(); at != clients_.end();) {
    const auto silent = at->second.heard + kClientSilence;
    const Bytes client = at->first;
    ++at;
    if (silent <= now.mono) {
      on_client_gone(now, client);
    } else {
      next_client_check_ = std::min(next_client_check_, silent);
    }
  }
}

}  // namespace headrace
