// RevocationExchange: keeps PeerConfig::revocations equal to the sets of the other members, and
// passes the set on to clients. docs/internals/protocol.md gives the rules. On a node without a
// credential, the class sends nothing and has no timer.
//
// Owned by the Peer and used by its thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "core/call/answers.h"
#include "core/context/node_context.h"
#include "core/wire/codec.h"

namespace headrace {

// The message Revocations. The digest and the list describe the sender's whole set.
struct RevocationsMessage {
  std::uint64_t digest = 0;
  std::optional<std::vector<Bytes>> list{};
};

void encode(Bytes& out, const RevocationsMessage& message);
// `in` is positioned after the kind. Returns false if the message is malformed.
bool decode(wire::Reader& in, RevocationsMessage& message);

class RevocationExchange final {
 public:
  static constexpr Millis kDigestInterval{10'000};

  // `node` must outlive the exchange.
  explicit RevocationExchange(NodeContext& node) : node_(node), asked_last_(node.config.id) {}

  // Serves the call Revoke. Keeps every valid revocation, even if another one causes an error.
  Result<void> revoke(const std::vector<Bytes>& revocations);
  void receive(const NodeId& from, wire::Reader& in);
  // The member has joined, has returned or has restarted.
  void on_met(const NodeId& member);
  // Puts the set into the greeting for a client whose call::Hello has named another digest.
  void tell_client(std::uint64_t digest, Greeting& greeting) const;
  // Returns an encoded SecurityReport. If the set is not saved yet, first tries again to save it.
  Bytes report() const;

  // Call this after membership has sent its messages, so that a new member knows this node.
  void end_turn();
  MonoTime next_timer() const;

 private:
  struct Merged {
    bool grew = false;
    Result<void> outcome{};  // The first error.
  };

  Merged merge(const std::vector<Bytes>& revocations);
  void warn_once(const NodeId& from, const Error& why);
  std::vector<NodeId> other_members() const;
  void ask_next_member();
  void send(const std::set<NodeId>& members, const RevocationsMessage& message);

  NodeContext& node_;
  std::set<NodeId> need_digest_;  // At the end of this turn.
  std::set<NodeId> need_list_;    // At the end of this turn.
  NodeId asked_last_;
  MonoTime asked_at_{};
  std::set<Code> warned_;
};

}  // namespace headrace
