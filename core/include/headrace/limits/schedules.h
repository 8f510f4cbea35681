// The limits of schedules.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

// Schedules. Each is a shared record, so kSettings bounds their number, and kSettingBytes the size of one.
inline constexpr std::size_t kCatchUp = 1'000;              // times that fire after one pause: a queue is not flooded
inline constexpr std::size_t kCountedMisses = 10'000;       // of one pause, which are counted one by one
inline constexpr std::size_t kStoodIn = 100;                // times that a home is told were fired for it: the first ones
inline constexpr std::size_t kEndedSchedules = 1'000;       // that are remembered, so that no old file brings them back unseen

// clang-format on
}  // namespace headrace::limits
