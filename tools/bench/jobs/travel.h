// Jobs that change their owner, between two nodes with stores: a queue of the cluster whose jobs are added
// at its home, then elsewhere, and run by a third process; a backlog that moves; a node that retires.
//
// measure_travel blocks until it is over. Call from a process that has no threads (see Crew).
#pragma once

#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct TravelOptions {
  std::size_t size = 100;         // bytes of a payload
  std::uint64_t count = 100'000;  // jobs of a phase
  std::filesystem::path directory{"/var/tmp"};
};

struct TravelResult {
  double at_home_per_s = 0, elsewhere_per_s = 0;  // added and run at once
  double move_s = 0, retire_s = 0;
};

Result<TravelOptions> checked(TravelOptions options);  // kInvalid
// Fails unless each job ran once, and those that moved or were handed over in their order.
Result<TravelResult> measure_travel(const TravelOptions& options, const Progress& progress);
nlohmann::json to_json(const TravelOptions& options, const TravelResult& result);

}  // namespace headrace::bench
