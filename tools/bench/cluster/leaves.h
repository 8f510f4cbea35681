// What leaves cost a store and themselves, how soon they work again after a fault, and how they
// compare with members. Each part starts its own processes.
//
// measure_leaves() blocks until all parts have ended, and fails if a leaf does not run its job or a
// job is lost. Call it from a process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>

#include "tools/bench/process.h"

namespace headrace::bench {

struct LeavesOptions {
  std::set<std::string> parts{"idle", "failover", "restart", "nat", "rate", "ready"};
  std::uint64_t leaves = 1'000;
  std::uint64_t few = 10;  // The leaves of the part "idle" that `leaves` is compared with.
  std::uint64_t per_process = 50;
  Millis idle_time{20'000};
  std::uint64_t count = 200'000;  // Jobs in each round of the part "rate".
  std::uint64_t rounds = 5;
  std::uint64_t processes = 192;  // Of the worker in the part "ready".
  std::string interpreter{};      // Empty: see usual_interpreter().
  bool secure = false;            // For "idle" and "rate". Recoveries are always secure.
  std::filesystem::path directory{"/var/tmp"};
};

// kInvalid says which option is out of range.
Result<LeavesOptions> checked(LeavesOptions options);
// Returns the figures of the chosen parts, with the options that they have used.
Result<nlohmann::json> measure_leaves(const LeavesOptions& options, const Progress& progress);
nlohmann::json to_json(const LeavesOptions& options, nlohmann::json figures);

}  // namespace headrace::bench
