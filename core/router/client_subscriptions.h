// ClientSubscriptions: which client receives the events of which registration at this node.
//
// The registrations themselves live in the event plane, which this class instructs by actions. A
// client that has been silent for ten seconds loses its subscriptions, and learns that when it
// is heard again. Most of those subscriptions are *paused* for a while, so that the client can
// continue them and learn how many events it has missed. A limited credential has a share of the
// clients and of the subscriptions.
//
// Owned by the CallRouter. One thread.
#pragma once

#include <map>
#include <set>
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
  void count_lost(std::uint64_t subscription, std::uint64_t events);
  // Asks the client for a receipt of the events so far. ClientChange::What::kNextPage follows.
  void end_page(std::uint64_t subscription);
  void warn(std::uint64_t subscription, std::string_view text);

  void heard(const Bytes& routing_id);
  // Tells the client how its subscriptions stand at this node, unless both agree.
  void compare(const Bytes& routing_id, const wire::ClientAlive& alive);
  void on_client_gone(const Bytes& routing_id);
  void drop_silent_clients();
  MonoTime next_timer() const;
  std::size_t size() const { return subscriptions_.size() - paused_.size(); }

  void invariants() const;

 private:
  // The call is authorized by what it asks for, so it can continue only an equal subscription.
  struct Token {
    std::string holder;
    std::uint64_t number = 0;  // 0: the subscription cannot be continued.
    Bytes wanted;              // Encoded.
    auto operator<=>(const Token&) const = default;
  };
  struct Subscription {
    Bytes client;  // Its routing ID. Empty while the subscription is paused.
    std::uint64_t theirs = 0;
    Token token;
    std::uint64_t events = 0;  // See wire::KnownSubscriptions.
    std::uint64_t repeats = 0;
    MonoTime ends_at = kNever;
    bool awaits_receipt = false;
    std::uint64_t page_end = 0;  // The count that the receipt must reach.
  };
  struct Client {
    MonoTime heard{};
    std::string holder{};                                    // See Shares.
    std::map<std::uint64_t, std::uint64_t> subscriptions{};  // From its numbers to ours.
  };

  Result<void> admit(const Bytes& routing_id, std::string_view holder);
  Result<std::uint64_t> add(const Client& client, call::Subscribe& call);
  Result<void> make_room(const std::string& holder, std::size_t bytes);
  void take_from_client(std::uint64_t number);
  void open_page(std::uint64_t number);
  void pause(std::uint64_t number);
  void end(std::uint64_t number);

  Turn& turn_;
  LargePayloads& payloads_;
  std::map<Bytes, Client> clients_;
  std::unordered_map<std::uint64_t, Subscription> subscriptions_;  // By our number.
  std::map<Token, std::uint64_t> by_token_;
  std::set<std::pair<MonoTime, std::uint64_t>> paused_;  // By their ends.
  Shares client_shares_;
  Shares subscription_shares_;
  Shares byte_shares_;
  std::uint64_t last_subscription_ = 0;
  MonoTime next_client_check_ = kNever;
};

}  // namespace headrace
