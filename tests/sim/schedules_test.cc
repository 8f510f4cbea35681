// Schedules in whole nodes: a crash at each commit, and that each of their checkers can fail.
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("a home may crash at each beginning and end of each of its commits") {
  Scenario scenario = *find_scenario("schedules");
  scenario.schedules = 2;
  scenario.jobs = scenario.clock_jumps = scenario.full_disks = 0;
  scenario.commit_crashes = 0;
  scenario.span = std::chrono::seconds{20};
  auto seen = World(scenario, 1, Plant::kNone, nullptr).run().figures.durable;
  const auto boundaries = seen.at("boundaries of commits");
  REQUIRE(boundaries > 50);
  for (std::uint64_t boundary = 0; boundary < boundaries; ++boundary) {
    for (const bool power : {false, true}) {
      scenario.crash_at = {boundary, power};
      const auto report = World(scenario, 1, Plant::kNone, nullptr).run();
      CAPTURE(boundary, power, report.broken);
      REQUIRE(report.holds());
      for (const auto& [what, count] : report.figures.durable) seen[what] += count;
    }
  }
  CHECK(seen["stood in"] > 0);
  CHECK(seen["caught up"] > 0);
  CHECK(seen["gave way"] > 0);
}

TEST_CASE("nodes that do not tell what they have fired are caught") {
  REQUIRE(caught("schedules", Plant::kHidesFirings, Check::kFiresOnce));
}

TEST_CASE("a stand-in for a schedule that wants none is caught") {
  REQUIRE(caught("schedules", Plant::kAlwaysFailsOver, Check::kFiresOnce));
}

TEST_CASE("too few times that are caught up are caught, and too many") {
  REQUIRE(caught("schedules", Plant::kForgetsCatchUp, Check::kFiresAll));
  REQUIRE(caught("schedules", Plant::kAlwaysCatchesUp, Check::kFiresInTime));
}

}  // namespace
}  // namespace headrace::sim
