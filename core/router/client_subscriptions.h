// ClientSubscriptions: which client receives the events of which registration at this node.
//
// The registrations themselves live in the event plane, which this class instructs by actions. A
// client that has been silent for ten seconds loses its subscriptions, and learns that when it
// is heard again. A limited credential has a share of the clients and of the subscriptions.
//
// Owned by the CallRouter. One thread.
#pragma once

#include <map>
#include <unordered_map>

#include "core/base/shares.h"
#include "core/call/event_calls.h"
#include "core/router/large_payloads.h"
#include "core/turn/turn.h"
#include "core/wire/call.h"

namespace headrace {

class ClientSubscriptions final {
 public:
  // Both arguments must outlive this object.
  ClientSubscriptions(Turn& turn, LargePayloads& payloads);

  // A repeated call changes nothing. Fails with kInvalid or kFull.
  Result<void> subscribe(const Bytes& routing_id, std::string_view holder, call::Subscribe& call);
  void unsubscribe(const Bytes& routing_id, const call::Unsubscribe& call);
  // `subscription` is the number that ClientSubscribe has given.
  void send(std::uint64_t subscription, const wire::ClientEventMessage& event);
  void warn(std::uint64_t subscription, std::string_view text);

  void heard(const Bytes& routing_id);
  // Tells the client which of its subscriptions this node has, unless both agree.
  void compare(const Bytes& routing_id, const wire::ClientAlive& alive);
  void on_client_gone(const Bytes& routing_id);
  void drop_silent_clients();
  MonoTime next_timer() const { return next_client_check_; }
  std::size_t size() const { return subscriptions_.size(); }

  void invariants() const;

 private:
  struct Subscription {
    std::uint64_t number = 0;  // Ours.
    std::size_t bytes = 0;
  };
  struct Client {
    MonoTime heard{};
    std::string holder{};                                   // See Shares.
    std::map<std::uint64_t, Subscription> subscriptions{};  // By the client's number.
  };

  Result<void> admit(const Bytes& routing_id, std::string_view holder);
  void end(const Client& client, const Subscription& subscription);

  Turn& turn_;
  LargePayloads& payloads_;
  std::map<Bytes, Client> clients_;
  // From our number to the client and the client's number.
  std::unordered_map<std::uint64_t, std::pair<Bytes, std::uint64_t>> subscriptions_;
  Shares client_shares_;
  Shares subscription_shares_;
  Shares byte_shares_;
  std::uint64_t last_subscription_ = 0;
  MonoTime next_client_check_ = kNever;
};

}  // namespace headrace
