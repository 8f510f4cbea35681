// Measures the headline set (headline_set.h) in rounds. Each round takes every figure once, so that
// a drifting machine affects both sides of a comparison alike.
//
// measure_headline() blocks until the last round has ended. Call it from a process that has no
// threads (see Crew).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "tools/bench/headline_set.h"
#include "tools/bench/process.h"

namespace headrace::bench {

struct HeadlineOptions {
  HeadlineSetup setup{};
  std::vector<std::string> groups{};  // The groups or the rows to measure. Empty means all.
  unsigned rounds = 5;
  Millis time{480'000};  // No further round begins if it would end after this time.
};

// kInvalid says which option is wrong. An empty interpreter is replaced by the usual one.
Result<HeadlineOptions> checked(HeadlineOptions options);
// Returns the report. A figure is null if its software is missing or its measurement has failed.
// The lists "skipped" and "failed" then say why.
nlohmann::json measure_headline(const HeadlineOptions& options, const Progress& progress);

}  // namespace headrace::bench
