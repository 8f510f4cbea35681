// How long a node needs to join a cluster: from the call of Node::open() until wait_ready()
// returns. Each sample has a new seed node and a new joining node, each in a process of its own.
//
// measure_joining() blocks until it is over. Call it from a process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>

#include "headrace/error.h"
#include "tools/bench/process.h"

namespace headrace::bench {

struct JoiningOptions {
  std::uint32_t count = 20;  // The number of samples.
  bool secure = false;
};

struct JoiningResult {
  double p50_ms = 0, most_ms = 0;
};

// kInvalid says which option is out of range.
Result<JoiningOptions> checked(JoiningOptions options);
Result<JoiningResult> measure_joining(const JoiningOptions& options, const Progress& progress);
nlohmann::json to_json(const JoiningOptions& options, const JoiningResult& result);

}  // namespace headrace::bench
