// Limits of the web console.
#pragma once

#include <cstddef>

namespace headrace::limits {

// The most jobs in one answer. A page does not show more rows usefully.
inline constexpr std::size_t kConsoleListedJobs = 200;
// The newest failed jobs that the console reads and groups. Each takes up to 6 kB meanwhile.
inline constexpr std::size_t kConsoleFailures = 10'000;
// The encoded parameters of a job in a group of failures. Larger parameters are left out.
inline constexpr std::size_t kConsoleFailureParams = 512;
// The largest groups of failures in one answer, and the queues and workers named for each group.
inline constexpr std::size_t kConsoleFailureGroups = 100;
inline constexpr std::size_t kConsoleGroupNames = 10;
// The newest succeeded jobs of a tag, whose pace gives the remaining time.
inline constexpr std::size_t kConsoleTagSample = 100;

// The most stored durable events in one answer. Each comes with all its parameters.
inline constexpr std::size_t kConsoleOutboxRows = 100;

}  // namespace headrace::limits
