// Measures changes of the priority of many waiting jobs, which a client makes at an owner.
//
// The first change selects a random half of the jobs, and the second change selects all jobs. The
// owner must then take jobs from the middle of its lists, and merge them into other lists.
//
// Blocks, and leaves nothing in `directory`. Call from a process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/jobs/pause_probe.h"
#include "tools/bench/process.h"

namespace headrace::bench {

struct ChangesOptions {
  std::uint32_t count = 100'000;
  std::uint32_t keys = 0;  // The number of ordering keys. 0 means that the jobs have no key.
  std::filesystem::path directory{"/var/tmp"};
};

struct ChangesResult {
  double half_s = 0, all_s = 0;
  LoopPauses pauses{};  // During both changes.
};

Result<ChangesOptions> checked(ChangesOptions options);
Result<ChangesResult> measure_changes(const ChangesOptions& options, const Progress& progress);
nlohmann::json to_json(const ChangesOptions& options, const ChangesResult& result);

}  // namespace headrace::bench
