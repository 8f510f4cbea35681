// AddressBook: chooses at which of its addresses each member is dialled.
//
// The first choice is a guess, because two machines can have separate networks with the same
// numbers. The book checks addresses with a Knocker. It changes to an address that answers if that
// address has a better path, or if the chosen address is silent at the same time. Nothing is checked
// periodically: the reasons for a check are a link's first use, a missed ping, a beacon, a connection
// from the member and a change of interfaces.
//
// Owned and called by one thread. Nothing blocks.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "headrace/ids.h"
#include "headrace/time.h"
#include "transport/dialling/knocker.h"
#include "transport/endpoint.h"
#include "transport/system/interfaces.h"

namespace headrace::transport {

class AddressBook final {
 public:
  // Returns the host to dial. The member announces `first`, and listens at `hosts` with that port.
  std::string choose(const NodeId& node, const Endpoint& first,
                     const std::vector<std::string>& hosts);
  // The hosts at which a member that has announced `first` may be found, or else the host of `first`.
  std::vector<std::string> all_hosts(const NodeId& node, const Endpoint& first) const;
  // The member has died or restarted, so the next choose() guesses again.
  void reset(const NodeId& node);
  void forget(const NodeId& node) { members_.erase(node); }

  // Checks all addresses, or only the better ones if the chosen address is proven. Returns whether
  // the chosen address is one guess among several, whose check has begun.
  bool check(const NodeId& node, MonoTime now);
  bool is_in_question(const NodeId& node) const;
  void on_beacon(const NodeId& node, const std::string& host, MonoTime now);
  // The member has connected from `source`. If it announces that address, that counts like a beacon.
  void on_connected(const NodeId& node, std::string_view source, MonoTime now);
  void on_ping(const NodeId& node, MonoTime sent_at, bool is_answered, MonoTime now);
  void on_interfaces_changed(MonoTime now);
  // Behind NAT, a leaf's own network may have the same numbers as a network of the store. So an
  // address at which a seed has answered comes first.
  void on_seed_answered(const std::string& host);

  struct Change {
    NodeId node;
    std::string host;
    bool has_failed = false;  // The earlier address has failed.
  };
  std::vector<Change> tick(MonoTime now);
  // Call tick() at this time, and when this descriptor is readable.
  MonoTime next() const { return knocker_.next(); }
  int fd() const { return knocker_.fd(); }

 private:
  struct Address {
    std::string host;
    Path path{};
    bool is_announced = false;
    bool has_sent_beacon = false;  // A connection from this address counts too.
    bool has_carried_ping = false;
    unsigned missed_pings = 0;

    // Anybody can send a beacon, so it counts only for an address that the member has announced.
    bool is_proven() const { return has_carried_ping || (has_sent_beacon && is_announced); }
    // Another node may listen there, and answer the Knocker. A single ping may only be late.
    bool is_doubted() const { return !is_proven() && missed_pings > 1; }
  };
  struct Member {
    Endpoint first{};
    std::vector<Address> addresses{};  // The announced addresses come first, in their order.
    std::string chosen{};              // Empty while the member has no link.
    bool is_in_question = false;       // The chosen address may have failed.
    std::string standby{};             // It has answered while the chosen address is being checked.
    MonoTime chosen_at{};
    std::string source{};  // Of its last connection.

    Address* find(const std::string& host);
    void announce(const std::vector<std::string>& hosts);
    void find_paths(const LocalNetworks& networks);
  };

  Member& member_for(const NodeId& node);
  Member* with_a_choice(const NodeId& node);
  bool is_better(const Address& one, const Address& other) const;
  bool could_replace(Member& member, const Address& address) const;
  void knock(const NodeId& node, const Member& member, const Address& address, MonoTime now);
  void knock_at_replacements(const NodeId& node, Member& member, MonoTime now);
  void question(const NodeId& node, Member& member, MonoTime now);
  const Address* on_knock(const NodeId& node, Member& member, const Address& address,
                          bool has_answered, MonoTime now);

  std::unordered_map<NodeId, Member> members_;
  std::set<std::string> seeds_;
  Knocker knocker_;
};

}  // namespace headrace::transport
