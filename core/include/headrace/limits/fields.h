// The limits of fields in messages and stored records. Many headers need these, so a change here or
// in messages.h recompiles most sources. Put any other limit into the header of its subject.
#pragma once

#include <cstddef>
#include <cstdint>

#include "headrace/limits/messages.h"

namespace headrace::limits {
// clang-format off

// Jobs.
inline constexpr std::size_t kResultBytes = kJobPayloadBytes + 1024;  // encoded: bytes of that size, and what holds them
inline constexpr std::size_t kResultInRow = 1 << 20;        // larger ones lie and travel apart, and are in no list
inline constexpr std::size_t kAddMany = 100'000;            // jobs in one add_many
inline constexpr std::size_t kFindLimit = 10'000;           // rows in one answer of find
inline constexpr std::size_t kJobKeyBytes = 255;            // an ordering key, a unique key, a title, a correlation ID
inline constexpr std::size_t kJobTags = 16;                 // of kNameBytes each
inline constexpr std::size_t kKeptBytes = 64 << 10;         // what a handler keeps for the next attempt: it travels whole
inline constexpr std::size_t kLogLines = 100;               // the newest of a job; they travel whole, too
inline constexpr std::size_t kLogLineBytes = 500;
inline constexpr std::size_t kFilterStates = 64;            // named in one filter, however often
inline constexpr std::size_t kChangedJobs = 1'000;          // in one call; more take several

// Queues and windows.
inline constexpr std::size_t kQueueNameBytes = 64;          // leaves a window's name room for the id of its store
inline constexpr std::size_t kParcelJobs = 4'096;           // that go to another owner at a time: some 10 ms of its loop
inline constexpr std::size_t kIdsInQuestion = 1'024;        // that an owner looks up for another at a time: some 10 ms of reading
inline constexpr unsigned kHighWaterMark = 4'096;           // of a job window
inline constexpr std::uint64_t kWindowWeight = 100;         // of a sender in the split of a window

// Membership.
inline constexpr std::size_t kMembers = 20'000;
inline constexpr std::uint64_t kRefutations = 1ULL << 40;   // of one incarnation; an honest node never gets there

// Events.
inline constexpr std::size_t kSelectorBytes = 8'192;        // as written, and in the canonical form
inline constexpr std::size_t kHeadersBytes = 16 << 10;      // the headers of one event, encoded: leaves most of the extras to groups
inline constexpr std::size_t kDurableNameBytes = 64;

// Shared records and schedules.
inline constexpr std::size_t kSettingNameBytes = 255;
inline constexpr std::size_t kSettingBytes = 64 << 10;      // a value; bulk belongs elsewhere
inline constexpr std::size_t kSettings = 20'000;            // removed ones included, until all have heard of it
inline constexpr std::size_t kScheduleNameBytes = 100;      // leaves room in a job's tag
inline constexpr std::size_t kScheduleWhens = 64;           // of one schedule: each is asked for each next time
inline constexpr std::size_t kWhenBytes = 1'024;            // one of them: a cron line that lists all it can

// clang-format on
}  // namespace headrace::limits
