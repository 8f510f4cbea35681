// The limits of schedules.
#pragma once

#include <cstddef>

namespace headrace::limits {

// A schedule is a shared record, so kSettings bounds their number, and kSettingBytes their size.
// The missed times that fire after one pause. The limit keeps a queue from being flooded.
inline constexpr std::size_t kCatchUp = 1'000;
// The missed times of one pause that are counted, which happens one by one.
inline constexpr std::size_t kCountedMisses = 10'000;
// The failover firings that are reported to a home node. The earliest ones are kept.
inline constexpr std::size_t kStoodIn = 100;
// The ended schedules that are remembered, so that an old file cannot restore them unnoticed.
inline constexpr std::size_t kEndedSchedules = 1'000;

}  // namespace headrace::limits
