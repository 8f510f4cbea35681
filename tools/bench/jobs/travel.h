// Measures job transfers between two owner nodes. A third process runs a cluster queue's jobs,
// added first at its home and then at the other node. Then a backlog moves, and a node retires.
//
// measure_travel() blocks until it is over. Call it from a process that has no threads (see Crew).
#pragma once

#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct TravelOptions {
  std::size_t size = 100;         // Bytes in each payload.
  std::uint64_t count = 100'000;  // Jobs in each phase.
  std::filesystem::path directory{"/var/tmp"};
};

struct TravelResult {
  double at_home_per_s = 0, elsewhere_per_s = 0;  // Jobs added and run concurrently.
  double move_s = 0, retire_s = 0;
};

Result<TravelOptions> checked(TravelOptions options);  // kInvalid
// Fails unless each job ran once, and the moved and handed-over jobs ran in order.
Result<TravelResult> measure_travel(const TravelOptions& options, const Progress& progress);
nlohmann::json to_json(const TravelOptions& options, const TravelResult& result);

}  // namespace headrace::bench
