// The limits of durable events.
#pragma once

#include <cstddef>

#include "headrace/limits/messages.h"

namespace headrace::limits {
// clang-format off

inline constexpr std::size_t kDurablePayloadBytes = kJobPayloadBytes;  // each destination has a copy, which is written whole
inline constexpr std::size_t kDurableRowBytes = kDurablePayloadBytes + 2 * kParamsBytes;  // or a job, with its errors and notes
inline constexpr std::size_t kDurableRegistrations = 4'096;  // of a cluster: every node with a store has a stream to each
inline constexpr unsigned kDurableCrashes = 5;               // of a program in its callback for one event
inline constexpr std::size_t kTransactionItems = 100'000;    // events and jobs
inline constexpr std::size_t kTransactionBytes = 32 << 20;   // these together: they travel as one
inline constexpr std::size_t kFannedOutBytes = 512 << 20;    // of one commit, with a copy for each destination
inline constexpr std::size_t kRecentIdRuns = 500'000;        // ids that callers chose, which are remembered: some 60 MB
inline constexpr std::size_t kStreams = 1'000'000;           // to one node
inline constexpr std::size_t kStreamWindowBytes = 2 << 20;   // under way in one: what comes during some syncs
inline constexpr std::size_t kStreamMemory = 1'000;          // starts of its sender, and gaps: an ack may list them
inline constexpr std::size_t kStreamRetries = 10'000;        // ids of DEAD rows that came again

// clang-format on
}  // namespace headrace::limits
