// The limits of jobs and their results.
#pragma once

#include <cstddef>

namespace headrace::limits {

// Results and errors of jobs, kept in history. See also fields.h.
// The results of all jobs of level memory together: a few of the maximal size.
inline constexpr std::size_t kUnstoredResults = 256 << 20;
inline constexpr std::size_t kErrorsKept = 20;  // The newest attempts of one job.
// The succeeded jobs of an owner take at most this part of its disk, and no more than is still free.
inline constexpr std::size_t kResultsDiskPercent = 25;
// So much stays even on a full disk, because the store could not reclaim less.
inline constexpr std::size_t kResultsOnFullDisk = 4 << 20;
// One succeeded job is retained for so many bytes of memory, of which the job takes about 3%.
inline constexpr std::size_t kMemoryPerResult = 1'024;
// Bounds that number on a large machine, because a start or a failover reads each job's state.
inline constexpr std::size_t kRetainedResults = 5'000'000;

inline constexpr unsigned kAttempts = 1'000;              // The highest `max_attempts`.
inline constexpr unsigned kParallel = 1'024;              // The slots of one consumer.
inline constexpr std::size_t kUniqueBytes = 2'000 << 20;  // Per owner: 16 million short keys.
// The jobs that a handler adds with its completion (as many as a transaction), and their size.
inline constexpr std::size_t kOutputJobs = 100'000;
inline constexpr std::size_t kOutputBytes = 32 << 20;
// Larger parameters are omitted from lists, and from notifications. The parameters for
// notifications stay in memory while their job runs.
inline constexpr std::size_t kListedParams = 16 << 10;
inline constexpr std::size_t kToldParams = 4 << 10;

// The record of deliveries.
// The deliveries that a job's log keeps, besides an active or successful delivery.
inline constexpr std::size_t kLoggedDeliveries = 20;
inline constexpr std::size_t kWorkerNameBytes = 257;  // A host's name, a slash and a node's name.
// The worker names that an owner remembers for its successful jobs.
inline constexpr std::size_t kWorkerNames = 4'096;

// Workers that fail.
// Failures in a row. Shorter runs happen by chance among a few bad jobs.
inline constexpr std::size_t kFailuresBeforePause = 10;
// The workers that could not run one job. The job's record lists them.
inline constexpr std::size_t kTriedWorkers = 64;
// The jobs of one queue that other jobs may overtake while they wait for a suitable worker.
inline constexpr std::size_t kReroutedJobs = 1'024;

}  // namespace headrace::limits
