// How a mesh, and the jobs in it, bear that the node through which all joined is killed and comes
// back at the same address: as a daemon with a data directory does that is started again.
//
// The second node keeps jobs and adds some hundred a second; the first and a few others run them,
// so that jobs are under way where the process ends. A Restart lies in Shared memory. Each node, in
// a process of its own, calls bear() when it knows all; it blocks until each job has its outcome.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <nlohmann/json_fwd.hpp>

#include "headrace/error.h"
#include "headrace/node.h"
#include "headrace/time.h"
#include "tools/bench/cluster/spread.h"

namespace headrace::bench {

inline constexpr std::size_t kRestartStores = 2;  // the first nodes, which keep something
// No more than a node keeps of those that have succeeded.
inline constexpr std::size_t kRestartJobs = 9'000;

struct RestartResult {
  double gone_ms = 0;  // from the kill until all others know the node dead, or started again
  double back_ms = 0;  // from the new start until all know all
  std::uint32_t false_deaths = 0;  // of others, each counted for each node that believed it
  std::uint32_t jobs = 0;          // added, each with one outcome
  std::uint32_t repeated = 0;      // of them, run more than once
  double slowest_job_ms = 0;       // from the add to the outcome, by the owner's clock
};

struct Restart {
  std::atomic<std::uint32_t> ready{0};  // nodes that know all, and run jobs if they are to
  NodeId first{};                       // before that
  std::atomic<std::int64_t> adding_ns{0};
  Spread::Change killed, started;
  std::atomic<Incarnation> second_life{0};
  std::atomic<std::uint32_t> false_deaths{0};
  std::array<std::atomic<std::uint32_t>, kRestartJobs> runs{};  // of each job
  std::atomic<std::uint64_t> all_runs{0};
  RestartResult result;                // of the jobs
  std::atomic<std::uint32_t> over{0};  // it stands

  bool is_second_life() const { return killed.made_ns != 0; }
};

// The first node, twice: `life` runs in a process that is killed while there are jobs, and `away`
// later in another. For a process that has no threads (see Crew).
Result<void> live_twice(Restart& restart, Millis away, const std::function<Result<void>()>& life);

// To be called by the first node when it has opened again.
Result<void> tell_second_life(Restart& restart, const Node& first);
// `place`: of the node, 0 to nodes - 1. Fails if a job is lost, or has two outcomes.
Result<void> bear(Restart& restart, Node& node, std::size_t place, std::size_t nodes);

RestartResult result_of(const Restart& restart);
nlohmann::json to_json(const RestartResult& result);

}  // namespace headrace::bench
