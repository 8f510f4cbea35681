// The limits of durable events.
#pragma once

#include <cstddef>

#include "headrace/limits/messages.h"

namespace headrace::limits {

// Each destination has its own copy of a payload, which is written whole.
inline constexpr std::size_t kDurablePayloadBytes = kJobPayloadBytes;
// One stored event, or one transferred job with its errors and metadata.
inline constexpr std::size_t kDurableRowBytes = kDurablePayloadBytes + 2 * kParamsBytes;
// Per cluster. Every node with a store has a stream to each registration.
inline constexpr std::size_t kDurableRegistrations = 4'096;
inline constexpr unsigned kDurableCrashes = 5;  // Program crashes in one event's callback.
inline constexpr std::size_t kTransactionItems = 100'000;   // Events and jobs.
inline constexpr std::size_t kTransactionBytes = 32 << 20;  // All items travel as one message.
inline constexpr std::size_t kFannedOutBytes = 512 << 20;   // Per commit, counting every copy.
// The remembered IDs that callers chose, or runs of generated IDs: about 60 MB.
inline constexpr std::size_t kRecentIdRuns = 500'000;
// The topics of the events that a node keeps until a registration matches. Each takes memory.
inline constexpr std::size_t kUnmatchedTopics = 100'000;
inline constexpr std::size_t kListedUnmatchedTopics = 100;  // In an OutboxInfo.
inline constexpr std::size_t kStreams = 1'000'000;          // The streams to one node.
// The bytes in flight in one stream: as much as arrives during a few syncs.
inline constexpr std::size_t kStreamWindowBytes = 2 << 20;
// The sender's starts and the gaps that a stream remembers. An ack may list them.
inline constexpr std::size_t kStreamMemory = 1'000;
inline constexpr std::size_t kStreamRetries = 10'000;  // Remembered IDs of retried DEAD rows.

}  // namespace headrace::limits
