// The limits of shared records.
#pragma once

#include <cstddef>
#include <cstdint>

namespace headrace::limits {

// Every node with a store keeps all shared records, also in memory. A node creates records up to
// these limits, but accepts twice as many, because both sides of a partition may fill theirs.
inline constexpr std::size_t kSettingsBytes = 16 << 20;      // The names and values of all records.
inline constexpr std::size_t kSettingsShare = 2;             // One node may use half of each limit.
inline constexpr std::size_t kSettingBatchBytes = 32 << 10;  // Per message, or one larger record.
inline constexpr std::size_t kSettingEntries = 4'096;        // The names in one message.
// The IDs of a record's newest changes, by which a repeated change is recognized.
inline constexpr std::size_t kSettingChangeIds = 8;
inline constexpr std::uint64_t kSettingCounter = 1ULL << 62;
// How far other nodes may advance a counter in ten seconds. The counter then lasts 300 years.
inline constexpr std::uint64_t kSettingStride = 1ULL << 32;

}  // namespace headrace::limits
