// What many topics and consumers cost an owner of jobs. Each topic has a job that waits for tomorrow; the
// consumers share the patterns out among them, and the patterns the topics.
//
// Turns are those of the owner's logic alone; the trip is that through a whole node.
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
         one_job_turn_p99_us = 0;  // in which one job is added and dispatched
  double handed_out_us = 0;        // for each job, when all consumers give credit at once
  double longest_turn_ms = 0;      // then, and in the second that follows
  double trip_p50_us = 0;          // from add to result, with one consumer for each pattern
};

Result<TurnsOptions> checked(TurnsOptions options);
Result<TurnsResult> measure_turns(const TurnsOptions& options, const Progress& progress);
nlohmann::json to_json(const TurnsOptions& options, const TurnsResult& result);

}  // namespace headrace::bench
