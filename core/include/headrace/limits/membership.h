// The limits of the membership protocol.
#pragma once

#include <cstddef>
#include <cstdint>

namespace headrace::limits {
// clang-format off

inline constexpr std::size_t kGossipBytes = 16 << 10;       // updates in one message: large batches stop gossip storms
inline constexpr std::size_t kUpdatesPerMessage = 4'096;    // taken from one message; far above what fits the budget
inline constexpr std::size_t kSyncEntries = 1'024;          // in one chunk of a view, some 32 kB
inline constexpr std::size_t kAdvertBytes = 16 << 20;       // of one node: kRegistrations of 80 bytes
inline constexpr std::size_t kAdvertChunkBytes = 64 << 10;  // small: adverts share the control lane
inline constexpr std::size_t kAdvertsBytes = 256 << 20;     // of all other members together; those of the dead make room
inline constexpr std::size_t kAdvertEdits = 256;            // in one message, and kept of one advert
inline constexpr std::size_t kAdvertEditWork = 64 << 20;    // bytes copied to follow them: some 10 ms
inline constexpr std::uint64_t kAdvertVersions = 1ULL << 40;  // of one incarnation; an honest node never gets there
inline constexpr std::size_t kSeeds = 1'024;                // seeds and remembered peers dialled at a start
inline constexpr std::size_t kRelayedPings = 1'024;         // pings under way on behalf of others
inline constexpr std::uint64_t kIncarnations = INT64_MAX;   // of one identity; an honest node counts milliseconds

// clang-format on
}  // namespace headrace::limits
