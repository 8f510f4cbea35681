// The limits of shared records.
#pragma once

#include <cstddef>
#include <cstdint>

namespace headrace::limits {
// clang-format off

// Shared records: every node with a store keeps all of them, in memory too. A node makes up to these; it takes twice as
// many from others, since two halves of a cluster may each fill theirs while they are apart.
inline constexpr std::size_t kSettingsBytes = 16 << 20;     // the names and values of all kSettings records
inline constexpr std::size_t kSettingsShare = 2;            // one node's part of both: half, so that others have room
inline constexpr std::size_t kSettingBatchBytes = 32 << 10; // records in one message, or one larger record
inline constexpr std::size_t kSettingEntries = 4'096;       // names in one message
inline constexpr std::size_t kSettingChangeIds = 8;         // of a record's newest changes: a repeat of one is known by it
inline constexpr std::uint64_t kSettingCounter = 1ULL << 62;
inline constexpr std::uint64_t kSettingStride = 1ULL << 32; // how far others may lead a counter in ten seconds: 300 years to its end

// clang-format on
}  // namespace headrace::limits
