// Measures what many topics and consumers cost an owner node. Each topic has a job that is due
// tomorrow. The topics are divided among the patterns, and the patterns among the consumers.
//
// A turn is one loop iteration of the owner's logic alone. A trip goes through a whole node.
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct TurnsOptions {
  std::uint32_t topics = 100'000;
  std::uint32_t patterns = 50;
  std::uint32_t consumers = 50;
  std::filesystem::path directory{"/var/tmp"};
};

struct TurnsResult {
  double one_job_turn_p50_us = 0,
         one_job_turn_p99_us = 0;  // A turn that adds and dispatches one job.
  double handed_out_us = 0;        // For each job, when all consumers give credit at once.
  double longest_turn_ms = 0;      // During that burst, and in the following second.
  double trip_p50_us = 0;          // From add to result, with one consumer for each pattern.
};

Result<TurnsOptions> checked(TurnsOptions options);
Result<TurnsResult> measure_turns(const TurnsOptions& options, const Progress& progress);
nlohmann::json to_json(const TurnsOptions& options, const TurnsResult& result);

}  // namespace headrace::bench
