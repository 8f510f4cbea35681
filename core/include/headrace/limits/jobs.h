// The limits of jobs and their results.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

// Results and errors of jobs, kept in history. See also fields.h.
inline constexpr std::size_t kUnstoredResults = 256 << 20;  // of level memory, together: some of the largest
inline constexpr std::size_t kErrorsKept = 20;              // the newest attempts of one job

inline constexpr unsigned kDeliveries = 20;                 // ends without a word of one job, at consumers of release 0.1
inline constexpr unsigned kAttempts = 1'000;                // the most that max_attempts may ask for
inline constexpr unsigned kParallel = 1'024;                // slots of one consumer
inline constexpr std::size_t kUniqueBytes = 256 << 20;      // of the unique keys that one owner holds: a million short ones
inline constexpr std::size_t kOutputJobs = 100'000;         // that a handler adds with its completion: as many as a transaction
inline constexpr std::size_t kOutputBytes = 32 << 20;       // these, together
inline constexpr std::size_t kOldOutputJobs = 10'000;       // the same two limits at an owner of release 0.2 or 0.3
inline constexpr std::size_t kOldOutputBytes = 16 << 20;
inline constexpr std::size_t kListedParams = 16 << 10;      // larger ones are in no list of jobs
inline constexpr std::size_t kToldParams = 4 << 10;         // nor in notifications: these stay in memory while their job runs

// The record of deliveries.
inline constexpr std::size_t kLoggedDeliveries = 20;        // of one job, besides an active or successful delivery
inline constexpr std::size_t kWorkerNameBytes = 257;        // a host's name, a slash and a node's name
inline constexpr std::size_t kWorkerNames = 4'096;          // that an owner remembers for its successful jobs

// Workers that fail.
inline constexpr std::size_t kFailuresBeforePause = 10;     // in a row; fewer happen by chance among a few bad jobs
inline constexpr std::size_t kTriedWorkers = 64;            // that cannot run one job; its record lists them
inline constexpr std::size_t kReroutedJobs = 1'024;         // of one queue, that others pass while they wait for a worker

// clang-format on
}  // namespace headrace::limits
