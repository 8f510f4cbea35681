// The limits of credit windows (core/flow).
#pragma once

#include <cstddef>
#include <cstdint>

#include "headrace/limits/fields.h"

namespace headrace::limits {
// clang-format off

inline constexpr std::uint64_t kWindowCount = 1ULL << 62;   // cumulative numbers: sums of two never overflow
inline constexpr std::size_t kHeldItems = std::size_t{2} * kHighWaterMark;  // held or unacknowledged of one sender: the window's own bound
inline constexpr std::size_t kClaims = 32'768;  // of earlier lives, a message: within a frame whatever the numbers
inline constexpr std::size_t kWindowSenders = kMembers;     // that one consumer accounts for; further ones are not heard
inline constexpr std::uint64_t kLaneWindowBytes = 4 << 20;  // of an event lane: some milliseconds of a fast link
inline constexpr std::uint64_t kLaneWindowsBytes = 2 * kLaneWindowBytes;  // of all lanes in use: none gets less than a chunk

// clang-format on
}  // namespace headrace::limits
