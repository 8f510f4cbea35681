#include "core/router/client_subscriptions.h"

#include <algorithm>

#include "core/event/registration.h"
#include "core/router/call_actions.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

constexpr std::chrono::seconds kClientSilence{10};

}  // namespace

Result<void> ClientSubscriptions::subscribe(const Bytes& routing_id, call::Subscribe& call) {
  if (auto wanted = to_registration(call.wanted); !wanted) return fail(wanted.error());
  if (!clients_.contains(routing_id) && clients_.size() >= limits::kClients) {
    return fail(Code::kFull, std::to_string(limits::kClients) +
                                 " clients have registrations at this node, which is the limit");
  }
  Client& client = clients_[routing_id];
  client.heard = turn_.mono;
  next_client_check_ = std::min(next_client_check_, turn_.mono + kClientSilence);
  if (client.subscriptions.contains(call.subscription)) return {};
  if (client.subscriptions.size() >= limits::kClientSubscriptions) {
    return fail(Code::kFull, std::to_string(limits::kClientSubscriptions) +
                                 " registrations of this client are active, which is the limit: "
                                 "remove some, or use a wildcard pattern");
  }
  const auto number = ++last_subscription_;
  client.subscriptions[call.subscription] = number;
  subscriptions_[number] = {routing_id, call.subscription};
  turn_.act(box(ClientSubscribe{number, std::move(call.wanted)}));
  return {};
}

void ClientSubscriptions::unsubscribe(const Bytes& routing_id, const call::Unsubscribe& call) {
  const auto client = clients_.find(routing_id);
  if (client == clients_.end()) return;
  auto& subscriptions = client->second.subscriptions;
  if (const auto at = subscriptions.find(call.subscription); at != subscriptions.end()) {
    subscriptions_.erase(at->second);
    turn_.act(ClientUnsubscribe{at->second});
    subscriptions.erase(at);
  }
}

void ClientSubscriptions::heard(const Bytes& routing_id) {
  if (const auto at = clients_.find(routing_id); at != clients_.end())
    at->second.heard = turn_.mono;
}

void ClientSubscriptions::on_client_gone(const Bytes& routing_id) {
  const auto at = clients_.find(routing_id);
  if (at == clients_.end()) return;
  for (const auto& [theirs, ours] : at->second.subscriptions) {
    subscriptions_.erase(ours);
    turn_.act(ClientUnsubscribe{ours});
  }
  payloads_.forget(at->first);
  clients_.erase(at);
}

void ClientSubscriptions::send(std::uint64_t subscription, const wire::ClientEventMessage& event) {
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

void ClientSubscriptions::drop_silent_clients() {
  if (next_client_check_ > turn_.mono) return;
  next_client_check_ = kNever;
  for (auto at = clients_.begin(); at != clients_.end();) {
    const auto silent = at->second.heard + kClientSilence;
    const Bytes client = at->first;
    ++at;
    if (silent <= turn_.mono) {
      on_client_gone(client);
    } else {
      next_client_check_ = std::min(next_client_check_, silent);
    }
  }
}

}  // namespace headrace
