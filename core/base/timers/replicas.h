// The timers that depend on the length of a failover. headrace/limits/replicas.h has the timers of
// the replication itself.
#pragma once

#include "core/base/timers/calls.h"
#include "headrace/limits/replicas.h"

namespace headrace::timers {

static_assert(3 * limits::kReplicaHeartbeat < limits::kReplicaLease,
              "A primary keeps its lease through a few lost heartbeats.");
static_assert(limits::kReplicaLease < limits::kReplicaSilence,
              "The old primary has stopped before any host votes for a new one.");
static_assert(limits::kReplicaLateAfter < limits::kReplicaDiskHang,
              "A slow disk is reported before its primary steps down.");

// The hosts stand for election at random times within this span, so that they rarely split the vote.
inline constexpr Millis kCandidateSpread{1'000};
// By this time after the loss of a primary, every host has stood for election.
inline constexpr Millis kFailover = limits::kReplicaSilence + kCandidateSpread;
static_assert(2 * kFailover < kCallTimeout, "A call outlasts a failover with a split vote.");

// A client looks for another node if its node has not reached the replica set for this long.
inline constexpr Millis kNodeIsCutOff{4'000};
// It does so too if a call has no answer for this long after its first repeat.
inline constexpr Millis kCallStalls{3'000};
static_assert(kFailover < kNodeIsCutOff && kFailover < kRepeatEvery + kCallStalls,
              "A client does not leave a healthy node because of a failover.");

// A host logs that its set has no quorum after this time without a primary.
inline constexpr Millis kNoQuorumAfter{6'000};
static_assert(kFailover < kNoQuorumAfter, "An ordinary failover logs no error.");

// A command that changes the hosts gives up if the same obstacle has lasted this long.
inline constexpr Millis kObstacleLasts{12'000};
static_assert(3 * kFailover < kObstacleLasts, "A change of the hosts outlasts three elections.");

// A primary that hands its role over gives up after this time, and a node that closes waits as long.
inline constexpr Millis kResignWithin{2'000};
static_assert(kResignWithin < kFailover,
              "A planned change of the primary is quicker than a crash.");

}  // namespace headrace::timers
