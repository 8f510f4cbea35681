// Whole clusters with a replica set: the faults really happen, and each check of a set can fail.
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("the hosts of a simulated set fail over, lose their replicas, come and go") {
  std::map<std::string, std::uint64_t> seen;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const auto report = World(*find_scenario("replicas"), seed, Plant::kNone, nullptr).run();
    for (const auto& [what, count] : report.figures.durable) seen[what] += count;
  }
  for (const char* what : {"failovers", "promotions", "replicas lost", "hosts added",
                           "hosts removed", "jobs sent home"}) {
    INFO(what);
    CHECK(seen[what] > 0);
  }
}

TEST_CASE("a set that reports commits before a quorum has them is caught losing jobs") {
  Scenario scenario = *find_scenario("replicas-failover");
  scenario.cuts = 6;
  CHECK(caught(scenario, Plant::kSkipsQuorum, Check::kNothingLost));
}

TEST_CASE("a set's node that goes on without its lease is caught") {
  CHECK(caught("replicas-failover", Plant::kIgnoresLease, Check::kOnePrimary));
}

TEST_CASE("a set that has a quorum and does not open its node is caught") {
  CHECK(caught("replicas-failover", Plant::kWaitsForCalm, Check::kSetServes));
}

TEST_CASE("a set that misses its timers is caught leaving a job without a worker") {
  Scenario scenario = *find_scenario("replica-one");
  scenario.span = std::chrono::seconds{100};
  scenario.owner_kills = scenario.power_cuts = scenario.pauses = scenario.cuts = 0;
  scenario.weather.loss = 0.1;
  CHECK(caught(scenario, Plant::kMissesTimers, Check::kHasWorker));
}

TEST_CASE("hosts that use their own stores before the set has retired are caught") {
  CHECK(caught("replicas-dissolve", Plant::kLeavesSetEarly, Check::kOrder));
}

TEST_CASE("a new set that does not wait for the work of its hosts is caught") {
  const auto check = GENERATE(Check::kOrder, Check::kUniqueKeys);
  CHECK(caught("replicas-recreate", Plant::kOwesNothing, check));
}

TEST_CASE("an owner that gives up on another owner that was never away is caught") {
  CHECK(caught("replicas-recreate", Plant::kSwallowsInquiries, Check::kWarnsInTime));
}

TEST_CASE("a replica with a row of its own is caught") {
  CHECK(caught("replicas-failover", Plant::kSpoilsReplica, Check::kReplicasEqual));
}

}  // namespace
}  // namespace headrace::sim
