// The messages between a leaf and the nodes that it dials, and their codec.
//
// A leaf is a node that listens nowhere and takes no part in gossip. docs/internals/membership.md
// describes the exchange. Pure functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/wire/member.h"

namespace headrace::wire {

struct LeafPing {
  std::uint64_t token = 0;  // Names the connection at the leaf, and returns in the answer.
  std::uint64_t sent = 0;   // The leaf's monotonic clock in nanoseconds, which returns too.
  std::uint64_t view = 0;   // The version of the last LeafView from this node, or 0.
  // The store shows these two in its list of members, and uses them for nothing else.
  std::uint64_t round_trip_us = 0;  // 0: not measured yet.
  WallTime clock{};

  bool operator==(const LeafPing&) const = default;
};

struct LeafHello {
  std::uint64_t token = 0;
  Bytes key;    // The leaf's own public key, from which the store computes the leaf's ID.
  Update self;  // Its `advert_version` is the version of `advert`.
  Bytes advert;

  bool operator==(const LeafHello&) const = default;
};

// Answers a LeafHello, or a LeafPing on the control lane.
struct LeafAck {
  std::uint64_t token = 0;
  std::uint64_t sent = 0;            // From the ping. 0 in any other answer.
  std::uint64_t advert_version = 0;  // Of the last LeafHello over this connection, or 0.
  bool admitted = false;             // The leaf has greeted on both lanes, and counts as alive.
  Incarnation incarnation = 0;       // The highest incarnation of the leaf that the store knows.
  WallTime clock{};
  std::string refusal{};  // If not empty, the reason why the node does not serve this leaf.

  bool operator==(const LeafAck&) const = default;
};

struct ViewedStore {
  Update self;
  UpdateKind state = UpdateKind::kAlive;  // kAlive, kDead or kLeft.
  Bytes advert{};  // Only the parts that a leaf needs. Empty if the advert has not arrived.

  bool operator==(const ViewedStore&) const = default;
};

// All nodes with a store that the sender knows, including the sender itself.
struct LeafView {
  std::uint64_t version = 0;  // A hash of the contents. Never 0.
  std::vector<ViewedStore> stores{};
  // A leaf that is already working dials a new store after a random part of this time. A thousand
  // handshakes at once would exceed the store's limit and displace each other.
  std::uint64_t spread_ms = 0;
  std::vector<NodeId> retired{};  // Stores that have retired or were forgotten, and are not live.

  bool operator==(const LeafView&) const = default;
};

// Either side sends Leave when it closes.
using LeafMessage = std::variant<LeafPing, LeafHello, LeafAck, LeafView, Leave>;

constexpr bool is_leaf_kind(Kind kind) {
  return (kind >= Kind::kLeafPing && kind <= Kind::kLeafView) || kind == Kind::kLeave;
}

Bytes encode_leaf(const LeafMessage& message);
// Returns nothing if the message has another kind, is cut short or exceeds a limit.
std::optional<LeafMessage> decode_leaf(BytesView message);

}  // namespace headrace::wire
