// The limits of the membership protocol.
#pragma once

#include <cstddef>
#include <cstdint>

namespace headrace::limits {

// The updates in one message. Large batches stop gossip storms. A receiver accepts far more updates
// than fit into this size.
inline constexpr std::size_t kGossipBytes = 16 << 10;
inline constexpr std::size_t kUpdatesPerMessage = 4'096;
inline constexpr std::size_t kSyncEntries = 1'024;  // Per chunk of a view: about 32 kB.
// The advert of one node: kRegistrations entries of 80 bytes.
inline constexpr std::size_t kAdvertBytes = 16 << 20;
inline constexpr std::size_t kAdvertChunkBytes = 64 << 10;  // Small, to share the control lane.
// The adverts of all other members together. The adverts of dead members are evicted first.
inline constexpr std::size_t kAdvertsBytes = 256 << 20;
inline constexpr std::size_t kAdvertEdits = 256;  // Per message, and kept per advert.
// The bytes that may be copied to apply the edits: about 10 ms of work.
inline constexpr std::size_t kAdvertEditWork = 64 << 20;
// The versions of one incarnation. An honest node never reaches this number.
inline constexpr std::uint64_t kAdvertVersions = 1ULL << 40;
inline constexpr std::size_t kSeeds = 1'024;  // The seeds and remembered peers dialled at a start.
inline constexpr std::size_t kRelayedPings = 1'024;        // In flight on behalf of other members.
inline constexpr std::uint64_t kIncarnations = INT64_MAX;  // An honest node counts milliseconds.

// The leaves that one store knows. Each leaf needs two of the kConnections connections.
inline constexpr std::size_t kLeaves = 8'000;
// The advert of a leaf travels in one message. All leaves together may use kAdvertsBytes.
inline constexpr std::size_t kLeafAdvertBytes = 1 << 20;
// The list of stores that a leaf gets, which is one message too. Live stores come first.
inline constexpr std::size_t kLeafViewStores = 1'024;
inline constexpr std::size_t kLeafViewBytes = 1 << 20;
// The stores that a node keeps trying after a day's absence, and that a worker passes on. Programs
// with temporary data directories end without retiring, so the oldest entries must give way.
inline constexpr std::size_t kRememberedStores = 64;
// The peers of another protocol version that a node logs and reports at a time. It refuses all.
inline constexpr std::size_t kRefusedPeers = 32;

}  // namespace headrace::limits
