// The limits of sockets.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

// Sockets. A DEALER costs two descriptors here and one at the peer.
// Open at a time; the least recently used makes room. Of control fewer are kept once they are silent: whom one talks to
// at rest changes with each probe. Evicting what is busy instead makes each message a dial.
inline constexpr std::size_t kDealers = 1'024;              // of each lane
inline constexpr std::size_t kControlKept = 256;
inline constexpr std::size_t kDescriptorReserve = 24;       // left to others: files of the store, those who dial in
inline constexpr std::size_t kUnixConnections = 32;         // Incoming. Each costs every poll some time. Further peers use TCP.
inline constexpr int kControlFrames = 1'000;                // queued on a control connection, each way
inline constexpr int kDataFrames = 64;                      // queued on a data connection, each way: 4 MiB of full batches
inline constexpr std::size_t kTurnFrames = 1'000;           // taken from a lane before the loop sees to its timers
inline constexpr std::size_t kTurnBytes = 2 << 20;          // likewise: some milliseconds' worth of small messages

// clang-format on
}  // namespace headrace::limits
