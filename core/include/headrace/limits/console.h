// Limits of the web console.
#pragma once

#include <chrono>
#include <cstddef>

#include "headrace/time.h"

namespace headrace::limits {

// A browser opens six connections, and a frozen node holds a thread for some seconds.
inline constexpr std::size_t kConsoleThreads = 32;
// The body of a POST. It holds a few names and a filter.
inline constexpr std::size_t kConsoleBodyBytes = 64 << 10;
// A token from a file. The shortest token cannot be guessed if it is random.
inline constexpr std::size_t kConsoleShortestToken = 16;
inline constexpr std::size_t kConsoleLongestToken = 256;

// The answers that all pages share, and their age. Pages ask every 2 s.
inline constexpr std::size_t kConsoleCacheEntries = 256;
inline constexpr std::size_t kConsoleCacheBytes = 32 << 20;
inline constexpr Millis kConsoleAnswerAge{1'000};
// With more leaves, the console asks for the details of one host's leaves at a time.
inline constexpr std::size_t kConsoleDetailedLeaves = 64;
// A scan makes a node look at each job. With two threads, one long scan does not block the others.
inline constexpr std::size_t kConsoleScanThreads = 2;
// A request waits this long for a scan, and holds one of the browser's connections meanwhile.
inline constexpr Millis kConsoleScanWait{1'000};
// The pause after a scan, as a multiple of its duration, and the upper limit for that pause.
inline constexpr int kConsoleScanPauseFactor = 100;
inline constexpr Millis kConsoleLongestScanPause{600'000};

// The most jobs in one answer, or ticked for one action. A page does not show more rows usefully.
inline constexpr std::size_t kConsoleListedJobs = 200;
// The jobs that one action on a search covers. The page holds their numbers, about 2 MB in all, and
// waits while the console reads the jobs.
inline constexpr std::size_t kConsoleSelectedJobs = 100'000;
// The newest failed jobs that the console reads and groups. Each takes up to 6 kB meanwhile.
inline constexpr std::size_t kConsoleFailures = 10'000;
// The encoded parameters of a job in a group of failures. Larger parameters are left out.
inline constexpr std::size_t kConsoleFailureParams = 512;
// The largest groups of failures in one answer, and the queues and workers named for each group.
inline constexpr std::size_t kConsoleFailureGroups = 100;
inline constexpr std::size_t kConsoleGroupNames = 10;
// The newest succeeded jobs of a tag, whose pace gives the remaining time.
inline constexpr std::size_t kConsoleTagSample = 100;
// The topics with a row of their own in the table of a workflow, which `headrace job show` prints
// too. Each job may have another topic, so the further topics share one row.
inline constexpr std::size_t kWorkflowSummaryTopics = 50;

// The most stored durable events in one answer. Each comes with all its parameters.
inline constexpr std::size_t kConsoleOutboxRows = 100;

// The tails with different topics or selectors. Each has a thread and a subscription.
inline constexpr std::size_t kConsoleTails = 16;
// The newest entries that a tail keeps for its readers.
inline constexpr std::size_t kConsoleTailEntries = 200;
// The bytes that a tail keeps of each payload. It omits encoded parameters above the second limit.
inline constexpr std::size_t kConsoleTailPayload = 2 << 10;
inline constexpr std::size_t kConsoleTailParams = 4 << 10;
// After this many events or bytes within one second, a tail unsubscribes for kConsoleTailRest. So
// the publishers of a busy topic send it only a sample.
inline constexpr std::size_t kConsoleTailRate = 1'000;
inline constexpr std::size_t kConsoleTailByteRate = 4 << 20;
inline constexpr std::chrono::milliseconds kConsoleTailRest{2'000};
// How long a tail lasts without a read: by default, and at most.
inline constexpr std::chrono::milliseconds kConsoleTailKeep{10'000};
inline constexpr std::chrono::milliseconds kConsoleTailLongestKeep{120'000};

}  // namespace headrace::limits
