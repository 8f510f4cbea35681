// What a replica set costs and how fast it recovers, beside one unreplicated owner node. Each part
// starts its own processes: the hosts, and a producer and a worker without a store.
//
// measure_replicas() blocks until all parts have ended, and fails if a job is lost. Call it from a
// process that has no threads (see Crew).
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>

#include "tools/bench/lan/machines.h"
#include "tools/bench/process.h"

namespace headrace::bench {

struct ReplicasOptions {
  std::set<std::string> parts{"rate", "latency", "failover", "promote", "copy"};
  std::uint64_t count = 200'000;      // Jobs for the rate.
  std::uint64_t window = 4'000;       // Unacknowledged adds.
  std::uint64_t starts = 1'000;       // Jobs for the latency.
  std::uint64_t waiting = 1'000'000;  // Jobs that wait during a failover.
  std::uint64_t rounds = 5;           // Failovers, and promotions.
  std::uint64_t copy_mb = 1'024;
  std::uint64_t load = 2'000;  // Jobs per second during a failover, a promotion or a copy.
  bool jetstream = false;
  std::filesystem::path directory{"/var/tmp"};
  Machines machines{};  // For the part "rate": the hosts, then the producer, then the worker.
};

// kInvalid says which option is out of range.
Result<ReplicasOptions> checked(ReplicasOptions options);
// Returns the options and the figures of the chosen parts.
Result<nlohmann::json> measure_replicas(const ReplicasOptions& options, const Progress& progress);
// Returns one figure of the part "rate": the set's jobs per second, or those of one owner node.
Result<double> measure_replica_rate(const ReplicasOptions& options, bool replicated);

}  // namespace headrace::bench
