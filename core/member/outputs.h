// What a Membership asks of its owner, in the order in which it came about.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "core/base/log.h"
#include "core/wire/frame.h"
#include "core/wire/member.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"

namespace headrace {

// Order is precedence between beliefs with equal numbers.
enum class MemberState : std::uint8_t { kAlive = 0, kSuspect = 1, kDead = 2, kLeft = 3 };

std::string_view member_state_name(MemberState state);  // "alive", "suspect", "dead", "left"

// Send `message` ([kind, fields...]) over the control lane. `to` is zero when whoever lives at the
// endpoint is meant. The head names incarnation 0 as receiver: a membership message is for any
// incarnation of a node.
struct SendMember {
  NodeId to;
  std::string endpoint;
  Bytes message;
};

struct MemberChanged {
  enum class What : std::uint8_t { kJoined, kState, kForgotten };
  NodeId id;
  MemberState before = MemberState::kAlive;  // equals `after` when the member joined
  MemberState after = MemberState::kAlive;
  What what = What::kState;
};

// A higher incarnation of a known member: what its former one held or said is void, its advert too,
// until the next AdvertChanged. Comes before the MemberChanged that the restart may cause.
struct MemberRestarted {
  NodeId id;
  Incarnation before = 0;
  Incarnation now = 0;
  bool reopened = false;
};

// A live member is reached elsewhere from now on, in the same life.
struct MemberMoved {
  NodeId id;
};

// Membership::advert(id) has changed.
struct AdvertChanged {
  NodeId id;
  std::uint64_t version = 0;
};

// Somebody knows a higher incarnation of this node: persist seen + 1 and start again with it.
struct IncarnationSeen {
  Incarnation seen = 0;
};

// Somebody knows this node's store in a higher generation than the one that this node states.
struct GenerationSeen {
  std::uint64_t seen = 0;
};

// The newest ping was answered. Nothing in the protocol uses it.
struct RoundTrip {
  NodeId member;
  Nanos took{};
  std::optional<WallTime> clock{};  // the member's, when it answered
};

// A member that announces its addresses has not answered the newest ping itself.
struct PingMissed {
  NodeId member;
  MonoTime sent_at{};
};

// A leaf keeps connections to a store from now on, whatever the store's state, or closes them.
struct DialStore {
  NodeId id;
  bool open = true;
};

// Send `message` over the connections between a leaf and a store, from either side.
struct SendOverLink {
  NodeId to;
  wire::Lane lane = wire::Lane::kControl;
  Bytes message;
};

using MemberOutput = std::variant<SendMember, MemberChanged, MemberRestarted, MemberMoved,
                                  AdvertChanged, IncarnationSeen, RoundTrip, Note, GenerationSeen,
                                  DialStore, SendOverLink, PingMissed>;

}  // namespace headrace
