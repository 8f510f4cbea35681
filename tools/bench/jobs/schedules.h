// Schedules, half of them made at each of two nodes: what they cost, how soon all have fired that are
// due at one moment, and how late one fires beside them.
//
// measure_schedules blocks until it is over. Call from a process that has no threads (see Crew).
#pragma once

#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct SchedulesOptions {
  std::uint64_t count = 10'000;
  std::uint64_t firings = 500;  // of the one, 20 ms apart
  std::filesystem::path directory{"/var/tmp"};
};

// Each of the slower or larger node.
struct SchedulesResult {
  double set_per_s = 0;
  double next_us = 0;      // to find the next time of a cron line in a zone
  double rss_mb = 0;       // of the whole process, when it has all schedules
  double all_added_s = 0;  // from their moment until all its jobs are on disk
  // From a time until its job is made; until its handler starts; and until a thread that sleeps as
  // long has added a job itself, which is what the machine and its disk take.
  double fired_p99_ms = 0, started_p50_ms = 0, started_p99_ms = 0, by_hand_p99_ms = 0;
};

Result<SchedulesOptions> checked(SchedulesOptions options);  // kInvalid
// Fails unless each schedule fired once, and no time of the one is missing.
Result<SchedulesResult> measure_schedules(const SchedulesOptions& options,
                                          const Progress& progress);
nlohmann::json to_json(const SchedulesOptions& options, const SchedulesResult& result);

}  // namespace headrace::bench
