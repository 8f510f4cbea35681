// How soon the web console shows its first page while many jobs wait, and how much its open pages
// slow jobs. A page is a thread that makes the requests of a browser, so drawing is not measured.
//
// Call from a process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct ConsoleOptions {
  std::uint64_t waiting = 1'000'000;
  unsigned pages = 10;
  unsigned rounds = 15;  // Each has one period with open pages and one without.
  std::filesystem::path directory{"/var/tmp"};
};

struct ConsoleResult {
  double first_page_ms = 0;  // All files and the overview's data, one request after the other.
  double jobs_per_s = 0;
  double jobs_with_pages_per_s = 0;
  double median_ratio = 0;  // Of the two rates in each round.
  std::uint64_t requests = 0;
};

Result<ConsoleOptions> checked(ConsoleOptions options);
Result<ConsoleResult> measure_console(const ConsoleOptions& options, const Progress& progress);
nlohmann::json to_json(const ConsoleOptions& options, const ConsoleResult& result);

}  // namespace headrace::bench
