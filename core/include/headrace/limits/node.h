// The limits of the memory and the calls of one node.
#pragma once

#include <cstddef>

namespace headrace::limits {

inline constexpr std::size_t kConsumers = 1'024;  // Per node.
// The handlers of one consumer that wait for other jobs. Each keeps a thread.
inline constexpr unsigned kWaitingHandlers = 1'024;
inline constexpr std::size_t kClients = 1'024;  // Served by one node at a time.
// The unfinished jobs of level memory (about 500 MB of records), and their payloads and parameters.
inline constexpr std::size_t kUnstoredJobs = 1'000'000;
inline constexpr std::size_t kUnstoredBytes = 512 << 20;
inline constexpr std::size_t kPendingCalls = 65'536;  // Accepted, and not yet answered.
// One answer: the largest result, and the other fields of its job.
inline constexpr std::size_t kReplyBytes = 17 << 20;

// The parameters and payloads of the pending calls. Beyond the limit, a caller waits.
inline constexpr std::size_t kPendingCallBytes = 256 << 20;
inline constexpr std::size_t kPartsBytes = 512 << 20;  // Adds whose parts are still arriving.
inline constexpr std::size_t kBlobs = 8;  // One sender's large payloads that await their message.
// The backlog of a full lane to one node, and to all: a 16 MiB payload and its related messages.
inline constexpr std::size_t kLinkBytes = 64 << 20;
inline constexpr std::size_t kLinksBytes = 128 << 20;
// One batch: half of the store's write buffer, or some milliseconds of disk. Larger work is split.
inline constexpr std::size_t kCommitBytes = 4 << 20;
// Waiting batches are joined into one write of up to this size, so a slow disk syncs more at once.
inline constexpr std::size_t kJoinedBytes = 32 << 20;
// Other nodes' adds that wait for the disk, and as many bytes of results. More wait at the senders.
inline constexpr std::size_t kUnwrittenBytes = 128 << 20;
inline constexpr std::size_t kReadBytes = 8 << 20;  // One read of jobs ends at this size.
// Two limits on jobs, which one job may exceed: jobs in flight to one consumer (as much again may
// wait there), and dispatched jobs that are being read or wait for their commit.
inline constexpr std::size_t kWindowBytes = 24 << 20;
inline constexpr std::size_t kLeavingBytes = 64 << 20;

}  // namespace headrace::limits
