// Measures how long a small add takes, and how soon its job starts, while another client does heavy
// work in the same store.
//
// Blocks until the measurement has ended. Call it from a process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "tools/bench/process.h"

namespace headrace::bench {

struct NeighboursOptions {
  std::vector<std::string> rows{};    // Empty means all. The row "quiet" is always measured.
  std::vector<std::string> stores{};  // "owner", "replicas" or "redis". Empty means all.
  unsigned rounds = 1;
  std::uint64_t shrink = 1;  // Divides the size of the heavy work, and the pauses.
  std::filesystem::path directory{"/var/tmp"};
};

Result<NeighboursOptions> checked(NeighboursOptions options);
// Returns the report. A store has no rows if its software is missing or its measurement has failed
// in the first round. The lists "skipped" and "failed" then say why.
nlohmann::json measure_neighbours(const NeighboursOptions& options, const Progress& progress);

}  // namespace headrace::bench
