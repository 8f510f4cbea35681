#include "core/router/client_subscriptions.h"

#include <algorithm>

#include "core/base/timers/calls.h"
#include "core/base/timers/events.h"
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
#include "headrace/topic.h"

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
  if (!client.subscriptions.contains(call.subscription)) {
    const auto number = add(client, call);
    if (!number) return fail(number.error());
    client.subscriptions[call.subscription] = *number;
    subscriptions_.at(*number).client = routing_id;
  }
  const auto number = client.subscriptions.at(call.subscription);
  if (auto& repeats = subscriptions_.at(number).repeats; call.repeats > repeats) {
    repeats = call.repeats;
    turn_.act(ClientChange{number, ClientChange::What::kRepeatLatest});
  }
  if (call.events >= subscriptions_.at(number).page_end) open_page(number);
  return {};
}

void ClientSubscriptions::end_page(std::uint64_t subscription) {
  const auto at = subscriptions_.find(subscription);
  if (at == subscriptions_.end()) return;
  at->second.awaits_receipt = true;
  at->second.page_end = at->second.events;
  at->second.client.empty() ? open_page(subscription) : compare(at->second.client, {});
}

void ClientSubscriptions::open_page(std::uint64_t number) {
  if (std::exchange(subscriptions_.at(number).awaits_receipt, false))
    turn_.act(ClientChange{number, ClientChange::What::kNextPage});
}

// Returns our number of a subscription that has no client yet.
Result<std::uint64_t> ClientSubscriptions::add(const Client& client, call::Subscribe& call) {
  if (client.subscriptions.size() >= limits::kClientSubscriptions) {
    return fail(Code::kFull, std::to_string(limits::kClientSubscriptions) +
                                 " registrations of this client are active, which is the limit: "
                                 "remove some, or use a wildcard pattern");
  }
  const Wanted& wanted = call.wanted;
  const bool can_pause = wanted.group.empty() && !wanted.count && !is_system_topic(wanted.topic);
  const Token token{client.holder, can_pause ? call.token : 0,
                    call::to_bytes(call::Subscribe{0, wanted})};
  if (const auto known = by_token_.find(token); known != by_token_.end()) {
    const auto number = known->second;
    Subscription& subscription = subscriptions_.at(number);
    if (subscription.client.empty()) turn_.act(ClientChange{number, ClientChange::What::kResume});
    take_from_client(number);
    subscription.theirs = call.subscription;
    return number;
  }
  const auto bytes = token.wanted.size();
  if (auto room = make_room(client.holder, bytes); !room) return fail(room.error());
  subscription_shares_.take(client.holder, 1);
  byte_shares_.take(client.holder, bytes);
  const auto number = ++last_subscription_;
  subscriptions_[number] = {{}, call.subscription, token, call.events};
  if (token.number != 0) by_token_[token] = number;
  turn_.act(box(ClientSubscribe{number, std::move(call.wanted)}));
  return number;
}

// A holder's paused subscriptions give way to its new subscription.
Result<void> ClientSubscriptions::make_room(const std::string& holder, std::size_t bytes) {
  constexpr std::string_view kRemedy = "remove some, or use a wildcard pattern";
  const auto check = [&] {
    return subscription_shares_.check(holder, 1, kRemedy).and_then([&] {
      return byte_shares_.check(holder, bytes, kRemedy);
    });
  };
  for (auto next = paused_.begin(); next != paused_.end() && !check();) {
    const auto number = next++->second;
    if (subscriptions_.at(number).token.holder == holder) end(number);
  }
  return check();
}

void ClientSubscriptions::take_from_client(std::uint64_t number) {
  Subscription& subscription = subscriptions_.at(number);
  paused_.erase({std::exchange(subscription.ends_at, kNever), number});
  const auto client = clients_.find(std::exchange(subscription.client, {}));
  if (client != clients_.end()) client->second.subscriptions.erase(subscription.theirs);
}

void ClientSubscriptions::pause(std::uint64_t number) {
  take_from_client(number);
  const auto ends_at = subscriptions_.at(number).ends_at = turn_.mono + timers::kMissesCountedFor;
  paused_.emplace(ends_at, number);
  turn_.act(ClientChange{number, ClientChange::What::kPause});
  open_page(number);
  if (paused_.size() > limits::kAbsentSubscribers) end(paused_.begin()->second);
}

void ClientSubscriptions::end(std::uint64_t number) {
  take_from_client(number);
  const auto ended = subscriptions_.extract(number);
  const Subscription& subscription = ended.mapped();
  subscription_shares_.release(subscription.token.holder, 1);
  byte_shares_.release(subscription.token.holder, subscription.token.wanted.size());
  by_token_.erase(subscription.token);
  turn_.act(ClientUnsubscribe{number});
}

void ClientSubscriptions::unsubscribe(const Bytes& routing_id, const call::Unsubscribe& call) {
  const auto client = clients_.find(routing_id);
  if (client == clients_.end()) return;
  const auto& subscriptions = client->second.subscriptions;
  if (const auto at = subscriptions.find(call.subscription); at != subscriptions.end())
    end(at->second);
}

void ClientSubscriptions::heard(const Bytes& routing_id) {
  if (const auto at = clients_.find(routing_id); at != clients_.end())
    at->second.heard = turn_.mono;
}

void ClientSubscriptions::compare(const Bytes& routing_id, const wire::ClientAlive& alive) {
  wire::KnownSubscriptions known;
  if (const auto client = clients_.find(routing_id); client != clients_.end()) {
    for (const auto& [theirs, ours] : client->second.subscriptions) {
      const Subscription& subscription = subscriptions_.at(ours);
      known.all.push_back(
          {theirs, subscription.events, subscription.repeats, subscription.awaits_receipt});
    }
  }
  if (known.digest() == alive.subscriptions) return;
  Bytes message;
  encode(message, known);
  turn_.act(SendClient{routing_id, std::move(message)});
}

void ClientSubscriptions::on_client_gone(const Bytes& routing_id) {
  payloads_.forget(routing_id);
  const auto at = clients_.find(routing_id);
  if (at == clients_.end()) return;
  for (const auto& [theirs, ours] : std::exchange(at->second.subscriptions, {}))
    subscriptions_.at(ours).token.number != 0 ? pause(ours) : end(ours);
  client_shares_.release(at->second.holder, 1);
  clients_.erase(at);
}

void ClientSubscriptions::send(std::uint64_t subscription, const wire::ClientEventMessage& event) {
  const auto at = subscriptions_.find(subscription);
  if (at == subscriptions_.end()) return;
  ++at->second.events;
  const Bytes& client = at->second.client;
  if (client.empty()) return;
  wire::ClientEventMessage copy = event;
  copy.subscription = at->second.theirs;
  if (copy.payload.inlined.size() > limits::kChunkBytes) {
    copy.payload.blob = turn_.next_blob();
    wire::cut_blob(copy.payload.blob, copy.payload.inlined, limits::kChunkBytes, [&](Bytes piece) {
      turn_.act(SendClient{client, std::move(piece)});
    });
    copy.payload.inlined = {};
  }
  Bytes message;
  encode(message, copy);
  turn_.act(SendClient{client, std::move(message)});
}

void ClientSubscriptions::count_lost(std::uint64_t subscription, std::uint64_t events) {
  if (const auto at = subscriptions_.find(subscription); at != subscriptions_.end())
    at->second.events += events;
}

void ClientSubscriptions::warn(std::uint64_t subscription, std::string_view text) {
  const auto at = subscriptions_.find(subscription);
  if (at == subscriptions_.end() || at->second.client.empty()) return;
  Bytes message;
  encode(message, wire::ClientWarning{at->second.theirs, fit_text(text, limits::kErrorBytes)});
  turn_.act(SendClient{at->second.client, std::move(message)});
}

MonoTime ClientSubscriptions::next_timer() const {
  return paused_.empty() ? next_client_check_
                         : std::min(next_client_check_, paused_.begin()->first);
}

void ClientSubscriptions::drop_silent_clients() {
  while (!paused_.empty() && paused_.begin()->first <= turn_.mono) end(paused_.begin()->second);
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
