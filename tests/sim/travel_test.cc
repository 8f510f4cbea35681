// Jobs really travel in the scenarios that say so, and the checkers of a cluster's queue can fail.
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("jobs go home, move with their queue, and are handed over") {
  std::map<std::string, std::uint64_t> seen;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    const auto report = World(*find_scenario("homes"), seed, Plant::kNone, nullptr).run();
    for (const auto& [what, count] : report.figures.durable) seen[what] += count;
  }
  for (const auto* what : {"jobs sent home", "jobs moved", "jobs handed over", "unique keys moved",
                           "finished jobs moved"}) {
    INFO(what);
    REQUIRE(seen[what] > 0);
  }
}

TEST_CASE("a unique key that a hand-over loses is caught") {
  Scenario many_keys = *find_scenario("hand-overs");
  many_keys.unique = 0.9;
  CHECK(caught(many_keys, Plant::kForgetsHandedKeys, Check::kUniqueKeys));
}

TEST_CASE("a result with one wrong byte is caught") {
  CHECK(caught("homes", Plant::kSpoilsResults, Check::kResultsWhole));
}

TEST_CASE("quick jobs are granted and share places") {
  std::map<std::string, std::uint64_t> seen;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    const auto report = World(*find_scenario("quick-limits"), seed, Plant::kNone, nullptr).run();
    for (const auto& [what, count] : report.figures.durable) seen[what] += count;
  }
  CHECK(seen["jobs granted"] > 0);
  CHECK(seen["jobs in a shared place"] > 0);
}

TEST_CASE(
    "owners that each count for themselves break the limits and the order of a cluster's queue") {
  const auto check = GENERATE(Check::kLimits, Check::kOrder);
  REQUIRE(caught("homes", Plant::kForgetsScope, check));
}

}  // namespace
}  // namespace headrace::sim
