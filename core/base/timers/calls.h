// The timers on which a caller, a node that forwards the call, and the owner must agree.
#pragma once

#include "headrace/time.h"

namespace headrace::timers {

// How long a caller waits for an answer or for progress if no user has chosen a timeout. That covers
// a failover or a restart of the owner. The public functions have the same default.
inline constexpr Millis kCallTimeout{30'000};
// How long a node keeps the call of a client or another node, whose timeout it does not know.
inline constexpr Millis kForwardedCallTimeout{30'000};
static_assert(kCallTimeout <= kForwardedCallTimeout,
              "A caller gives up before the forwarding node does.");

// The longest time for which an owner holds back an answer because the caller has asked it to wait.
inline constexpr Millis kLongestPatience{20'000};
static_assert(kLongestPatience < kForwardedCallTimeout,
              "An owner answers before the forwarding node gives up.");

// A program waits for a job in rounds, so that a vanished program leaves no wait behind.
inline constexpr Millis kWaitRound{10'000};
// An owner keeps a wait this long after the end of a round, because another round may follow.
inline constexpr Millis kWaitOutlastsRound{2'000};
static_assert(kWaitRound + kWaitOutlastsRound <= kLongestPatience,
              "The owner's wait lasts for a whole round.");

// The interval between the repeats of an unanswered call, and between a client's signs of life.
// Each repeat costs the owner a lookup, and a loss is rare.
inline constexpr Millis kRepeatEvery{1'000};

// A transfer has stalled if no piece has arrived for this long. A piece has 256 KiB, so this sets
// the slowest link that carries large messages, at about 200 kbit/s.
inline constexpr Millis kTransferStall{10'000};
static_assert(kRepeatEvery < kTransferStall && kTransferStall < kCallTimeout,
              "A lost piece is repeated before its transfer stalls, and a stall before a timeout.");

// A node drops the pieces of a payload after this silence, so that a sender that has died does not
// keep its credential's share of the memory.
inline constexpr Millis kPiecesKept{60'000};
static_assert(kPiecesKept > kCallTimeout + kTransferStall,
              "The pieces stay for as long as their sender may go on.");

// A node drops the subscriptions of a client after this silence, which outlasts a busy moment.
inline constexpr Millis kClientSilence{10'000};

}  // namespace headrace::timers
