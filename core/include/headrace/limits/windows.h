// The limits of credit windows (core/flow).
#pragma once

#include <cstddef>
#include <cstdint>

#include "headrace/limits/fields.h"

namespace headrace::limits {

inline constexpr std::uint64_t kWindowCount = 1ULL << 62;  // Sums of two counters cannot overflow.
// The held or unacknowledged items of one sender, which the window itself bounds.
inline constexpr std::size_t kHeldItems = std::size_t{2} * kHighWaterMark;
// The claims on earlier incarnations in one message. They fit into a frame whatever their numbers.
inline constexpr std::size_t kClaims = 32'768;
// The senders that one consumer accounts for. Further senders are ignored.
inline constexpr std::size_t kWindowSenders = kMembers;
// The window of one event lane (some milliseconds of a fast link), and of all lanes in use. No lane
// gets less than a chunk.
inline constexpr std::uint64_t kLaneWindowBytes = 4 << 20;
inline constexpr std::uint64_t kLaneWindowsBytes = 2 * kLaneWindowBytes;

}  // namespace headrace::limits
