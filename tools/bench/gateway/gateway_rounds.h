// Measures one `headrace gateway` in turns with a native client and worker.
// docs/internals/benchmarks.md describes the method.
//
// Blocks, and leaves nothing in `directory`. Call from a process that has no threads (see Crew).
#pragma once

#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "tools/bench/process.h"

namespace headrace::bench {

struct GatewayOptions {
  std::vector<std::string> rows{};  // Empty means all rows.
  unsigned rounds = 5;
  unsigned shrink = 1;   // Divides the number of jobs.
  bool confirm = false;  // The HTTP worker starts a job only when its first report is answered.
  std::filesystem::path directory{"/var/tmp"};
};

Result<GatewayOptions> checked(GatewayOptions options);
// Returns the report, which has the options and the list "rows".
Result<nlohmann::json> measure_gateway(const GatewayOptions& options, const Progress& progress);

}  // namespace headrace::bench
