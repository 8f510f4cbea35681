// Measures the cost of a backlog. Jobs are added at random topics. Then a new process opens the
// store, and a consumer in another process runs the jobs.
//
// Blocks until it is over. Writes only below `directory`, and leaves nothing there. Call it from a
// process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "tools/bench/process.h"

namespace headrace::bench {

struct BacklogOptions {
  std::size_t size = 100;  // Bytes in each payload.
  std::uint64_t count = 1'000'000;
  std::uint32_t topics = 10;
  bool find = false;  // In every other time slice, a search scans all jobs.
  std::filesystem::path directory{"/var/tmp"};
  bool status = false;           // Also times this program's command `status` while all jobs wait.
  std::string kind = "waiting";  // Or delayed, unique, keyed, tagged or finished.
  std::uint64_t runs = 0;        // The jobs that run for the rate. checked() replaces 0 by `count`.
};

struct BacklogResult {
  double adds_per_s = 0;
  double open_s = 0;
  double rss_open_mb = 0, rss_mb = 0;  // The owner's memory after opening, and at its peak.
  double runs_per_s = 0;               // In the slices without a search.
  std::optional<double> runs_beside_find_per_s, find_s;
  std::optional<double> status_ms, status_max_ms;  // The median and the longest of several runs.
  // For tagged jobs: the median time to count by a tag that no job has, and that 100 jobs have.
  std::optional<double> count_unused_tag_ms, count_rare_tag_ms;
};

Result<BacklogOptions> checked(BacklogOptions options);
Result<BacklogResult> measure_backlog(const BacklogOptions& options, const Progress& progress);
nlohmann::json to_json(const BacklogOptions& options, const BacklogResult& result);

}  // namespace headrace::bench
