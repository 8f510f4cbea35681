// Limits of what a node remembers about its recent activity, for the console.
#pragma once

#include <cstddef>

#include "headrace/time.h"

namespace headrace::limits {

// A node samples its counters once a period, and keeps an hour of samples in 26 KiB.
inline constexpr Millis kActivityPeriod{10'000};
inline constexpr std::size_t kHistorySamples = 362;

// The topics that one table counts separately. More rows would not fit on a page.
inline constexpr std::size_t kCountedTopics = 256;

// The registrations in one answer, and the size of their texts.
inline constexpr std::size_t kListedRegistrations = 256;
inline constexpr std::size_t kListedRegistrationBytes = 256 << 10;

}  // namespace headrace::limits
