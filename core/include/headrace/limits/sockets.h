// The limits of sockets.
#pragma once

#include <cstddef>

namespace headrace::limits {

// A DEALER socket costs two descriptors here and one at the peer. Each lane has up to kDealers
// open, and evicts the least recently used. Only kControlKept silent control sockets stay, because
// an idle node's peers change with each probe. Evicting busy sockets would cost a dial per message.
inline constexpr std::size_t kDealers = 1'024;
inline constexpr std::size_t kControlKept = 256;
inline constexpr std::size_t kDescriptorReserve = 24;  // Left for store files and incoming peers.
// Incoming connections, each of which slows every poll. Further peers use TCP.
inline constexpr std::size_t kUnixConnections = 32;
inline constexpr int kControlFrames = 1'000;  // Queued per control connection and direction.
inline constexpr int kDataFrames = 64;        // The same for data: 4 MiB of full batches.
// What the loop reads from one lane before it runs its timers: some milliseconds of small messages.
inline constexpr std::size_t kTurnFrames = 1'000;
inline constexpr std::size_t kTurnBytes = 2 << 20;

}  // namespace headrace::limits
