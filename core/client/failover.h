// Failover: decides which node a client uses. With several endpoints, it decides when the client
// searches for another node, and whether the client moves to the node that the search has found.
//
// A search begins when the connection has broken, the node is silent, the node has lost its replica
// set, calls stall (StallWatch), or another node may have a better owner (OwnerRule). A silent node
// stays in use until another node has answered, because the node may only be slow.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/client/call_table.h"
#include "core/client/current_node.h"
#include "core/client/node_search.h"
#include "core/client/stall_watch.h"

namespace headrace::client {

class Failover final {
 public:
  enum class Decision : std::uint8_t {
    kNone,
    kSearch,        // Start a search in search_order().
    kMove,          // Move to next_node().
    kStay,          // The client has given up a planned move, so the held adds may be sent.
    kNoNode,        // No endpoint has answered, and the search's error says why.
    kOwnerMissing,  // No endpoint leads to the demanded owner, which is probably misspelled.
  };
  using SearchResult = std::optional<Result<FoundNode>>;  // Empty unless a search has just ended.

  // `owner` is the name or ID of the owner that the program demands, or empty.
  Failover(const std::vector<std::string>& endpoints, const std::string& owner)
      : node_{endpoints, OwnerRule(owner, endpoints.size() > 1)} {}

  const CurrentNode& node() const { return node_; }

  // What the client observes.
  void on_hello_sent(MonoTime now) { unheard_since_ = unheard_since_.value_or(now); }
  void on_frame() { unheard_since_.reset(); }
  void on_answered(const OpenCall& call) { stalls_.on_answered(call.request.call); }
  // The call has had no answer for at least a second.
  void on_unanswered(MonoTime now, const OpenCall& call);
  // The current node has answered another hello.
  void on_greeting(MonoTime now, const Greeting& greeting);
  // Another node has answered, or another incarnation, or the same node after a break.
  void on_online(MonoTime now, const Greeting& greeting);
  void on_offline() { node_.online = false; }
  void set_refusal(std::string why) { node_.refusal = std::move(why); }
  void set_awaits_owner(bool awaits) { node_.awaits_owner = awaits; }

  // For a client with several endpoints. Call decide() after every input, and at next_decision().
  Decision decide(MonoTime now, const SearchResult& found, const CallTable& calls, bool subscribes);
  MonoTime next_decision(const CallTable& calls, bool subscribes) const;
  // The indexes of the endpoints that the search tries.
  const std::vector<std::size_t>& search_order() const { return order_; }
  bool is_searching() const { return is_searching_; }
  const FoundNode& next_node() const { return next_; }
  // Makes this endpoint the current one. The client is offline until on_online().
  void move_to(std::size_t endpoint);
  // The reason for the error of a call that has timed out.
  std::string why_late() const;

 private:
  void plan_search(MonoTime now);
  Decision weigh(MonoTime now, const Result<FoundNode>& found, const CallTable& calls);
  Decision leave_when_quiet(MonoTime now, const CallTable& calls);
  void judge(const Greeting& greeting);
  bool is_stuck(MonoTime now) const { return owner_away_since_ || stalls_.due() <= now; }

  CurrentNode node_;
  StallWatch stalls_;
  std::optional<MonoTime> unheard_since_;     // The first hello since the node's last frame.
  std::optional<MonoTime> owner_away_since_;  // See Greeting::owner_away.

  bool is_searching_ = false;
  std::vector<std::size_t> order_;
  std::size_t rotations_ = 0;
  MonoTime search_again_at_{};
  // While the node is outside the cluster's replica set, searches become rarer.
  MonoTime look_for_set_at_{};
  Millis look_for_set_every_ = kRepeatEvery;

  FoundNode next_;
  MonoTime leave_by_{};
};

}  // namespace headrace::client
