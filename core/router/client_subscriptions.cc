#include "core/router/client_subscriptions.h"

#include <algorithm>

#include "core/base/timers/calls.h"
#include "core/base/words.h"
#include "core/event/registration/registration.h"
#include "core/router/call_actions.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "headrace/limits/shares.h"

namespace headrace {

ClientSubscriptions::ClientSubscriptions(Turn& turn, LargePayloads& payloads)
    : turn_(turn),
      payloads_(payloads),
      client_shares_(limits::kClients, limits::kCredentialClients, "subscribing clients"),
      subscription_shares_(limits::kRegistrations, limits::kCredentialSubscriptions,
                           "subscriptions"),
      byte_shares_(limits::kAdvertBytes, limits::kCredentialSubscriptionBytes,
                   "bytes in the topics and selectors of subscriptions") {}

Result<void> ClientSubscriptions::admit(const Bytes& routing_id, std::string_view holder) {
  if (clients_.contains(routing_id)) return {};
  if (clients_.size() >= limits::kClients) {
    return fail(Code::kFull, std::to_string(limits::kClients) +
                                 " clients have registrations at this node, which is the limit");
  }
  if (auto room = client_shares_.check(holder, 1, "connect to another node"); !room) return room;
  client_shares_.take(holder, 1);
  clients_[routing_id].holder = holder;
  return {};
}

Result<void> ClientSubscriptions::subscribe(const Bytes& routing_id, std::string_view holder,
                                            call::Subscribe& call) {
  if (auto wanted = to_registration(call.wanted); !wanted) return fail(wanted.error());
  if (auto admitted = admit(routing_id, holder); !admitted) return admitted;
  Client& client = clients_.at(routing_id);
  client.heard = turn_.mono;
  next_client_check_ = std::min(next_client_check_, turn_.mono + timers::kClientSilence);
  if (client.subscriptions.contains(call.subscription)) return {};
  if (client.subscriptions.size() >= limits::kClientSubscriptions) {
    return fail(Code::kFull, std::to_string(limits::kClientSubscriptions) +
                                 " registrations of this client are active, which is the limit: "
                                 "remove some, or use a wildcard pattern");
  }
  constexpr std::string_view kRemedy = "remove some, or use a wildcard pattern";
  const auto bytes = call::to_bytes(call).size();
  auto room = subscription_shares_.check(client.holder, 1, kRemedy);
  if (room) room = byte_shares_.check(client.holder, bytes, kRemedy);
  if (!room) return room;
  subscription_shares_.take(client.holder, 1);
  byte_shares_.take(client.holder, bytes);
  const auto number = ++last_subscription_;
  client.subscriptions[call.subscription] = {number, bytes};
  subscriptions_[number] = {routing_id, call.subscription};
  turn_.act(box(ClientSubscribe{number, std::move(call.wanted)}));
  return {};
}

void ClientSubscriptions::end(const Client& client, const Subscription& subscription) {
  subscription_shares_.release(client.holder, 1);
  byte_shares_.release(client.holder, subscription.bytes);
  subscriptions_.erase(subscription.number);
  turn_.act(ClientUnsubscribe{subscription.number});
}

void ClientSubscriptions::unsubscribe(const Bytes& routing_id, const call::Unsubscribe& call) {
  const auto client = clients_.find(routing_id);
  if (client == clients_.end()) return;
  auto& subscriptions = client->second.subscriptions;
  if (const auto at = subscriptions.find(call.subscription); at != subscriptions.end()) {
    end(client->second, at->second);
    subscriptions.erase(at);
  }
}

void ClientSubscriptions::heard(const Bytes& routing_id) {
  if (const auto at = clients_.find(routing_id); at != clients_.end())
    at->second.heard = turn_.mono;
}

void ClientSubscriptions::compare(const Bytes& routing_id, const wire::ClientAlive& alive) {
  const Client unknown;
  const auto at = clients_.find(routing_id);
  const auto& subscriptions = (at != clients_.end() ? at->second : unknown).subscriptions;
  if (wire::digest_of_subscriptions(subscriptions) == alive.subscriptions) return;
  wire::KnownSubscriptions known;
  for (const auto& [theirs, ours] : subscriptions) known.numbers.push_back(theirs);
  Bytes message;
  encode(message, known);
  turn_.act(SendClient{routing_id, std::move(message)});
}

void ClientSubscriptions::on_client_gone(const Bytes& routing_id) {
  payloads_.forget(routing_id);
  const auto at = clients_.find(routing_id);
  if (at == clients_.end()) return;
  for (const auto& [theirs, ours] : at->second.subscriptions) end(at->second, ours);
  client_shares_.release(at->second.holder, 1);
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

void ClientSubscriptions::warn(std::uint64_t subscription, std::string_view text) {
  const auto at = subscriptions_.find(subscription);
  if (at == subscriptions_.end()) return;
  const auto& [client, theirs] = at->second;
  Bytes message;
  encode(message, wire::ClientWarning{theirs, fit_text(text, limits::kErrorBytes)});
  turn_.act(SendClient{client, std::move(message)});
}

void ClientSubscriptions::drop_silent_clients() {
  if (next_client_check_ > turn_.mono) return;
  next_client_check_ = kNever;
  for (auto at = clients_.begin(); at != clients_.end();) {
    const auto silent = at->second.heard + timers::kClientSilence;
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
