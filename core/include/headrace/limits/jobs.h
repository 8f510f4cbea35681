// The limits of jobs and their results.
#pragma once

#include <cstddef>

#include "headrace/limits/messages.h"

namespace headrace::limits {
// clang-format off

// Results and errors of jobs, kept in history.
inline constexpr std::size_t kResultBytes = kJobPayloadBytes + 1024;  // encoded: bytes of that size, and what holds them
inline constexpr std::size_t kResultInRow = 1 << 20;        // larger ones lie and travel apart, and are in no list
inline constexpr std::size_t kUnstoredResults = 256 << 20;  // of level memory, together: some of the largest
inline constexpr std::size_t kErrorsKept = 20;              // the newest attempts of one job

inline constexpr unsigned kDeliveries = 20;                 // ends without a word of one job, at consumers of release 0.1
inline constexpr unsigned kAttempts = 1'000;                // the most that max_attempts may ask for
inline constexpr std::size_t kAddMany = 100'000;            // jobs in one add_many
inline constexpr std::size_t kFindLimit = 10'000;           // rows in one answer of find
inline constexpr unsigned kHighWaterMark = 4'096;           // of a job window
inline constexpr unsigned kParallel = 1'024;                // slots of one consumer
inline constexpr std::size_t kJobKeyBytes = 255;            // an ordering key, a unique key, a title
inline constexpr std::size_t kJobTags = 16;                 // of kNameBytes each
inline constexpr std::size_t kUniqueBytes = 256 << 20;      // of the unique keys that one owner holds: a million short ones
inline constexpr std::size_t kKeptBytes = 64 << 10;         // what a handler keeps for the next attempt: it travels whole
inline constexpr std::size_t kLogLines = 100;               // the newest of a job; they travel whole, too
inline constexpr std::size_t kLogLineBytes = 500;
inline constexpr std::size_t kOutputJobs = 10'000;          // that a handler adds with its completion
inline constexpr std::size_t kOutputBytes = 16 << 20;       // these, together
inline constexpr std::size_t kListedParams = 16 << 10;      // larger ones are in no list of jobs
inline constexpr std::size_t kToldParams = 4 << 10;         // nor in notifications: these stay in memory while their job runs
inline constexpr std::size_t kFilterStates = 64;            // named in one filter, however often
inline constexpr std::size_t kChangedJobs = 1'000;          // in one call; more take several

// clang-format on
}  // namespace headrace::limits
