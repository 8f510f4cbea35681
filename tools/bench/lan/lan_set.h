// The set of `headrace bench all --lan`: what is measured, and which figures are compared.
#pragma once

#include <vector>

#include "tools/bench/headline_set.h"

namespace headrace::bench {

// The measurements of the link itself, which every run includes.
inline constexpr const char* kLinkStream = "tcp_stream";
inline constexpr const char* kLinkRoundTrip = "tcp_round_trip_us";
inline constexpr const char* kLinkSlowRoundTrip = "tcp_slow_round_trip_us";

// Like headline_measurements() and headline_rows(). `setup.lan` must be set.
std::vector<HeadlineMeasurement> lan_measurements(const HeadlineSetup& setup);
std::vector<HeadlineRow> lan_rows();

}  // namespace headrace::bench
