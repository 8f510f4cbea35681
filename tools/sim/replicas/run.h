// The scenario `raft`: replicas alone, without the nodes that use them.
//
// A run has 40 s of faults. Then the set must become whole again, get through single faults with a
// known outcome, and come to rest with equal stores and empty logs. Ledger checks every turn.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <map>
#include <string>

namespace headrace::sim::raft {

inline constexpr const char* kScenario = "raft";

// A bug in the simulated world, which the checks must find. tests/sim/replica_plants.py plants bugs
// in the product's code.
enum class Plant : std::uint8_t { kNone, kLyingDisk };

struct Outcome {
  std::string broken;  // The first guarantee that did not hold, if any.
  std::map<std::string, std::uint64_t> counts;
  std::uint64_t hash = 0;
};

Outcome run(std::uint64_t seed, Plant plant = Plant::kNone, std::ostream* trace = nullptr);

// Runs the seeds until one fails, and prints the result. Returns the exit code.
int command(std::uint64_t first, std::uint64_t seeds, bool trace);

}  // namespace headrace::sim::raft
