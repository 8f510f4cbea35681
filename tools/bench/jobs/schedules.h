// Measures what schedules cost, how soon all have fired if they are due at the same moment, and how
// late one frequent schedule fires beside them. Each of two nodes creates half of the schedules.
//
// measure_schedules() blocks. Call it from a process that has no threads (see Crew).
#pragma once

#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct SchedulesOptions {
  std::uint64_t count = 10'000;
  std::uint64_t firings = 500;  // Of the frequent schedule, 20 ms apart.
  std::filesystem::path directory{"/var/tmp"};
};

// A figure that both nodes measure is that of the slower or larger node.
struct SchedulesResult {
  double set_per_s = 0;
  double next_us = 0;      // The time to find the next firing of a cron expression in a zone.
  double rss_mb = 0;       // The memory of the whole process, with all schedules.
  double all_added_s = 0;  // From the due time until all jobs of the node are on disk.
  // The delays from the due time until the job is added, and until its handler starts. `by_hand` is
  // the baseline of the machine and its disk: a thread sleeps until that time and adds a job.
  double fired_p99_ms = 0, started_p50_ms = 0, started_p99_ms = 0, by_hand_p99_ms = 0;
};

Result<SchedulesOptions> checked(SchedulesOptions options);  // kInvalid
// Fails unless each schedule fired once, and the frequent schedule missed no firing.
Result<SchedulesResult> measure_schedules(const SchedulesOptions& options,
                                          const Progress& progress);
nlohmann::json to_json(const SchedulesOptions& options, const SchedulesResult& result);

}  // namespace headrace::bench
