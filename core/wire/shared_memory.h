// What nodes of one machine append to the messages of an event lane, so that payloads can travel
// through shared memory.
#pragma once

#include <cstdint>
#include <vector>

#include "core/wire/codec.h"

namespace headrace::wire {

// Follows a LaneQuery, and tells the subscriber where to find the publisher's pool.
struct PoolOffer {
  std::uint32_t process = 0;
  std::uint32_t descriptor = 0;  // In that process.
  std::uint64_t token = 0;       // Random, and part of the pool's name.

  bool operator==(const PoolOffer&) const = default;
};
void encode(Writer& out, const PoolOffer& offer);
void decode(Reader& in, PoolOffer& offer);

// The place of one payload in a pool.
struct PoolBlock {
  std::uint64_t offset = 0;
  std::uint64_t size = 0;   // Of the payload.
  std::uint64_t stamp = 0;  // Distinguishes this use of the block from all others. Never 0.

  bool operator==(const PoolBlock&) const = default;
};

// Follows the LaneHead of a frame, for the event in that frame which names `blob`.
struct PoolReference {
  std::uint64_t blob = 0;
  PoolBlock block{};

  bool operator==(const PoolReference&) const = default;
};
void encode(Writer& out, const std::vector<PoolReference>& references);
// Fails if the payloads exceed their limits, singly or together.
void decode(Reader& in, std::vector<PoolReference>& references);

}  // namespace headrace::wire
