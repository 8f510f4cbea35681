// The limits of the memory and the calls of one node.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

inline constexpr std::size_t kConsumers = 1'024;            // of one node
inline constexpr unsigned kWaitingHandlers = 1'024;         // of one consumer, that wait for other jobs: each keeps a thread
inline constexpr std::size_t kClients = 1'024;              // that a node answers at a time
inline constexpr std::size_t kUnstoredJobs = 1'000'000;     // of level memory, unfinished: some 500 MB with their heads
inline constexpr std::size_t kUnstoredBytes = 512 << 20;    // their payloads and parameters
inline constexpr std::size_t kPendingCalls = 65'536;        // accepted from callers and not yet answered
inline constexpr std::size_t kReplyBytes = 17 << 20;        // one answer: the largest result, and what else is told of its job

// The parameters and payloads of those; a caller waits for room.
inline constexpr std::size_t kPendingCallBytes = 256 << 20;
inline constexpr std::size_t kPartsBytes = 512 << 20;       // of adds that come to their owner in parts, until they are whole
inline constexpr std::size_t kBlobs = 8;                    // large payloads of one sender that wait for the message that names them
// What may wait for a lane that is full, of one node and of all together: a 16 MiB payload and what goes with it.
inline constexpr std::size_t kLinkBytes = 64 << 20;
inline constexpr std::size_t kLinksBytes = 128 << 20;
// One batch: half a write buffer of the store, some milliseconds of disk. What is larger goes in several.
inline constexpr std::size_t kCommitBytes = 4 << 20;
// Batches that wait are joined into one write up to this: the slower the disk, the more a sync carries.
inline constexpr std::size_t kJoinedBytes = 32 << 20;
// Of others' adds, and as much of results, that wait for the disk; further ones wait with their senders.
inline constexpr std::size_t kUnwrittenBytes = 128 << 20;
inline constexpr std::size_t kReadBytes = 8 << 20;          // of jobs, after which one read of the store ends
inline constexpr std::size_t kWindowBytes = 24 << 20;       // of jobs on their way to one consumer, and one more; as much may wait there
inline constexpr std::size_t kLeavingBytes = 64 << 20;      // of dispatched jobs that are being read or wait for their commit, and one more

// clang-format on
}  // namespace headrace::limits
