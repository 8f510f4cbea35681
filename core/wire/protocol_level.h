// The protocol level: one integer that tells which features a peer supports.
//
// A node states its level in its greeting and in its advert. To learn what a peer can do, call
// supports() with that level. Never look at a release's name, or at the presence of another field.
// docs/internals/contributing.md shows how to add a feature.
#pragma once

#include <cstdint>
#include <string_view>

namespace headrace {

using ProtocolLevel = std::uint64_t;

// The level of a member whose advert has not arrived.
inline constexpr ProtocolLevel kUnknownLevel = 0;
// The level of this code. Releases 0.1, 0.2 and 0.3 have the levels 1, 2 and 3.
inline constexpr ProtocolLevel kProtocolLevel = 6;

// The value of a feature is the level at which the feature came, so features share values.
enum class Feature : std::uint8_t {
  kQueues = 2,  // Also job options, changes of jobs, and durable events.
  kSchedules = 2,
  kJobTransfer = 2,
  kJobOrders = 2,  // A consumer accepts dispatch options, commands and recalls, and reports.
  kPlainSubscriptions = 2,

  kMetrics = 3,
  kStatusReports = 3,
  kActivity = 3,
  kHosts = 3,  // Also the release and the store of each member in a list of members.
  kReload = 3,
  kRevocations = 3,
  kReplicaSets = 3,
  kJoinedAdds = 3,
  kTopicLists = 3,
  kWorkerPauses = 3,
  kJobWaits = 3,  // A consumer reports the job that a handler waits for.
  kRemoteOutbox = 3,
  kDurableReaders = 3,

  kLastAttempts = 4,     // An owner marks the dispatch of a job's last attempt.
  kReplicaProgress = 4,  // A host of a replica set measures disks, links and clocks.
  kStoreMoves = 4,       // An owner heeds held places, and takes failed jobs and durable events.
  kOutboxForwards = 4,
  kScheduleMoves = 4,
  kQueueHistory = 4,
  kJobCredentials = 4,  // An owner records the credential that has added a job.
  kJobHeaders = 4,
  kLargeOutputs = 4,  // A job may add as many jobs and events as a transaction.
  kWorkflows = 4,     // An owner stores workflows, and a consumer can read a job's parts.
  kJobKills = 4,      // An owner orders the kill of a stopped job.
  kJobChanges = 4,    // An owner changes the priority and the due time of waiting jobs.
  kReplays = 4,       // An inbox delivers its kept events again.
  kLeaves = 4,        // A store serves leaves, and any node tells a leaf where the stores are.
  kNextEvents = 4,    // A subscriber reads events that refer to the previous event of their frame.

  kLargeArguments = 5,    // A worker reads the arguments of a task from the job's payload.
  kClientEvaluators = 5,  // A node applies the named evaluator of a client's subscription.
  kRepeatedExtras = 5,    // A subscriber reads short events that have the previous event's extras.
  kKnownAdds =
      5,  // An owner tells other owners about its IDs and unique keys, and keeps their IDs.
  kStoredStops =
      5,  // An owner stores stops, and knows `deadline`, `key_until` and OnFailure::kStop.
  kTopicClocks = 5,  // An owner measures the progress of each topic.
  kCancelCalls = 5,  // A node drops a read whose caller has given up.

  kOwedWork = 6,  // A host declares its earlier work to its replica set, which waits for that work.
  kMovedHistory = 6,    // An owner takes all retained jobs of a retiring store, with their results.
  kReplacedStores = 6,  // A store wants to know of offline stores that it may have replaced.
  kLargeAdds = 6,       // A node takes a client's add that is too large for one message.
  kUniqueAfter = 6,     // An owner obeys `unique_after`, and passes a key to an arriving retry.
};

// A level above kProtocolLevel supports every feature, and kUnknownLevel supports none.
constexpr bool supports(ProtocolLevel level, Feature feature) {
  return level >= static_cast<ProtocolLevel>(feature);
}

// For a caller that gives a member of unknown level the benefit of the doubt.
constexpr bool is_known_to_lack(ProtocolLevel level, Feature feature) {
  return level != kUnknownLevel && !supports(level, feature);
}

// The name of a release that states no level. Empty for any other level.
constexpr std::string_view release_of_level(ProtocolLevel level) {
  if (level == 1) return "0.1";
  if (level == 2) return "0.2";
  return level == 3 ? "0.3" : "";
}

// The fields that tell releases 0.1 to 0.3 apart. Nodes still send them for those releases.
struct ReleaseSigns {
  bool has_queues = false;     // From a greeting.
  bool has_metrics = false;    // From a greeting.
  unsigned cores = 0;          // From an advert.
  std::string_view release{};  // From an advert or a list of members.
};

// Returns `stated`, or the level that the signs show if the peer has stated none.
constexpr ProtocolLevel derive_level(ProtocolLevel stated, const ReleaseSigns& signs) {
  if (stated != kUnknownLevel) return stated;
  if (signs.release == release_of_level(1)) return 1;
  if (signs.release == release_of_level(2)) return 2;
  if (signs.has_metrics || !signs.release.empty()) return 3;
  return signs.has_queues || signs.cores != 0 ? 2 : 1;
}

}  // namespace headrace
