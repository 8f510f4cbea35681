// The scenarios repeat their runs and cause their faults. seeds.py checks their promises.
#include <catch2/catch.hpp>
#include <string>

#include "tools/sim/checks/required_checks.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

Report run(std::string_view name, std::uint64_t seed) {
  return World(*find_scenario(name), seed, Plant::kNone, nullptr).run();
}

TEST_CASE("the same seed gives the same run, another seed another") {
  for (const auto& scenario : scenarios()) {
    INFO(scenario.name);
    const auto once = run(scenario.name, 7), again = run(scenario.name, 7);
    REQUIRE(once.hash == again.hash);
    REQUIRE(once.figures.events == again.figures.events);
    REQUIRE(run(scenario.name, 8).hash != once.hash);
  }
}

TEST_CASE("a scenario whose workload never meets a required check is caught") {
  Scenario scenario = *find_scenario("steady");
  const Evaluations counts = run(scenario.name, 1).figures.evaluations;
  CHECK(silent_checks(scenario, counts).empty());
  scenario.keyed = 0.5;
  CHECK(silent_checks(scenario, counts) == std::vector{Check::kOrder});
}

TEST_CASE("faults really happen in the scenarios that are named after them") {
  REQUIRE(run("lossy", 1).figures.frames_lost > 0);
  REQUIRE(run("partition", 1).figures.frames_lost > 0);
  const auto retried = run("retries", 1).figures;
  REQUIRE(retried.runs > retried.jobs);
}

}  // namespace
}  // namespace headrace::sim
