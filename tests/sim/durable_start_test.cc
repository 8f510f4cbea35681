// The simulator reaches the first moments of stores that start together, and finds events lost there.
#include <catch2/catch.hpp>

#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("stores that start together and trust each other are caught", "[durable]") {
  bool caught = false;
  for (std::uint64_t seed = 1; seed <= 10 && !caught; ++seed) {
    const auto& scenario = *find_scenario("durable-start");
    const auto report = World(scenario, seed, Plant::kTrustsAnyStore, nullptr).run();
    caught = !report.broken[static_cast<std::size_t>(Check::kRowsKept)].empty();
  }
  REQUIRE(caught);
}

TEST_CASE("stores that start together publish before they know the registrations", "[durable]") {
  auto report = World(*find_scenario("durable-start"), 1, Plant::kNone, nullptr).run();
  REQUIRE(report.figures.durable["unrouted at latecomers"] > 0);
}

}  // namespace
}  // namespace headrace::sim
