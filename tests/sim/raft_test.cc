// The replicas of a set alone. replica_plants.py proves that the checks find mistakes in the code.
#include <catch2/catch.hpp>

#include "tools/sim/replicas/run.h"

namespace headrace::sim::raft {

TEST_CASE("Replicas keep every guarantee in 200 seeds, which reach the rare cases") {
  std::map<std::string, std::uint64_t> sum;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const Outcome outcome = run(seed);
    INFO("headrace-sim --scenario raft --trace --seed " << seed);
    REQUIRE(outcome.broken.empty());
    for (const auto& [what, count] : outcome.counts) sum[what] += count;
  }
  for (const char* what :
       {"a copy replaces a lagging replica", "a write has failed", "cut off from the primary alone",
        "does not open", "recover", "remove", "replica.disk_hangs", "replica.primary_full",
        "rolled back", "replica.replaced", "transfer", "replica.cannot_commit",
        "replica.clock_wrong", "replica.node_unreached", "rolled back, and votes",
        "the set claims to survive 0", "the set claims to survive 1"}) {
    INFO(what);
    CHECK(sum[what] > 0);
  }
}

TEST_CASE("A seed of the replicas repeats its run") {
  CHECK(run(7).hash == run(7).hash);
  CHECK(run(7).hash != run(8).hash);
}

TEST_CASE("The checks of the replicas find a disk that does not sync") {
  std::string broken;
  for (std::uint64_t seed = 1; seed <= 50 && broken.empty(); ++seed)
    broken = run(seed, Plant::kLyingDisk).broken;
  CHECK_FALSE(broken.empty());
}

}  // namespace headrace::sim::raft
