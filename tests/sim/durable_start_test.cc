// The simulator reaches the first moments of stores that start together, and finds events lost there.
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("stores that start together and trust each other are caught", "[durable]") {
  REQUIRE(caught("durable-start", Plant::kTrustsAnyStore, Check::kRowsKept));
}

TEST_CASE("stores that start together publish before they know the registrations", "[durable]") {
  auto report = World(*find_scenario("durable-start"), 1, Plant::kNone, nullptr).run();
  REQUIRE(report.figures.durable["unrouted at latecomers"] > 0);
}

}  // namespace
}  // namespace headrace::sim
