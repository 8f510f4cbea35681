// The limits of fields in messages and stored records. Many headers need these, so a change here or
// in messages.h recompiles most sources. Put any other limit into the header of its subject.
#pragma once

#include <cstddef>
#include <cstdint>

#include "headrace/limits/messages.h"

namespace headrace::limits {

// Jobs.
// An encoded result holds a maximal byte string with its framing. A result above the second limit
// is stored and sent separately, and appears in no list.
inline constexpr std::size_t kResultBytes = kJobPayloadBytes + 1024;
inline constexpr std::size_t kResultInRow = 1 << 20;
inline constexpr std::size_t kAddMany = 100'000;   // The jobs in one add_many().
inline constexpr std::size_t kFindLimit = 10'000;  // The rows in one answer of find().
inline constexpr std::size_t kJobKeyBytes = 255;   // Ordering or unique key, title, correlation ID.
inline constexpr std::size_t kJobTags = 16;        // Each has up to kNameBytes.
inline constexpr std::size_t kKeptBytes = 64 << 10;  // A checkpoint, which travels whole.
inline constexpr std::size_t kLogLines = 100;        // A job's newest lines, which travel together.
inline constexpr std::size_t kLogLineBytes = 500;
inline constexpr std::size_t kFilterStates = 64;    // Per filter, counting repeats.
inline constexpr std::size_t kChangedJobs = 1'000;  // Per call. More jobs take several calls.

// Queues and windows.
// Leaves room for the store's ID in the name of a window.
inline constexpr std::size_t kQueueNameBytes = 64;
// The jobs in one transfer batch, and the IDs in one lookup. Each takes an owner about 10 ms.
inline constexpr std::size_t kParcelJobs = 4'096;
inline constexpr std::size_t kIdsInQuestion = 1'024;
inline constexpr unsigned kHighWaterMark = 4'096;    // For a job window.
inline constexpr std::uint64_t kWindowWeight = 100;  // A sender's weight in a shared window.

// Membership.
inline constexpr std::size_t kMembers = 20'000;
// Per incarnation. An honest node never reaches this number.
inline constexpr std::uint64_t kRefutations = 1ULL << 40;

// Events.
inline constexpr std::size_t kSelectorBytes = 8'192;  // As written, and in canonical form.
// The encoded headers of one event. The limit leaves most of the extras to consumer groups.
inline constexpr std::size_t kHeadersBytes = 16 << 10;
inline constexpr std::size_t kDurableNameBytes = 64;

// Shared records and schedules.
inline constexpr std::size_t kSettingNameBytes = 255;
inline constexpr std::size_t kSettingBytes = 64 << 10;  // One value. Bulk data belongs elsewhere.
inline constexpr std::size_t kSettings = 20'000;  // Includes removals until all nodes know them.
inline constexpr std::size_t kScheduleNameBytes = 100;  // Must fit into a job's tag.
inline constexpr std::size_t kScheduleWhens = 64;       // Per schedule. Each firing evaluates all.
inline constexpr std::size_t kWhenBytes = 1'024;        // Fits a cron line that lists every value.

}  // namespace headrace::limits
