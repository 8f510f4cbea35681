// Leaves in the simulator: their faults really happen, and each check of leaves can fail.
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("the connections of leaves break, and stores see the ends at once, late or never") {
  std::map<std::string, std::uint64_t> seen;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const auto report = World(*find_scenario("chaos"), seed, Plant::kNone, nullptr).run();
    for (const auto& [what, count] : report.figures.durable) seen[what] += count;
  }
  for (const char* what : {"leaf connections broken", "leaf frames lost", "leaf ends seen at once",
                           "leaf ends seen late", "leaf ends seen never"}) {
    INFO(what);
    CHECK(seen[what] > 0);
  }
}

TEST_CASE("a seed without leaves runs as if its scenario had none") {
  Scenario scenario = *find_scenario("schedules");
  const auto hash_of = [&](std::uint64_t seed) {
    return World(scenario, seed, Plant::kNone, nullptr).run().hash;
  };
  const auto with_leaves = hash_of(4), without_leaves = hash_of(5);
  scenario.leaves = false;
  CHECK(hash_of(4) != with_leaves);
  CHECK(hash_of(5) == without_leaves);
}

TEST_CASE("a leaf that no store admits is caught") {
  CHECK(caught("schedules", Plant::kBlocksLeafData, Check::kLeafViews));
}

TEST_CASE("a store that keeps a stopped leaf alive is caught") {
  Scenario scenario = *find_scenario("hand-back");
  scenario.leaves = true;
  CHECK(caught(scenario, Plant::kEchoesLeaves, Check::kLeafViews));
}

TEST_CASE("leaves that return too late after a failover are caught") {
  CHECK(caught("farm", Plant::kDialsSlowly, Check::kFarmResumes));
}

TEST_CASE("a worker that gets no job after it was forgotten is caught") {
  CHECK(caught("absences", Plant::kKeepsOldSessions, Check::kEachWorkerWorks));
}

TEST_CASE("a worker that is silent or has just returned does not hide a stall") {
  CHECK(
      World(*find_scenario("absences"), GENERATE(219U, 312U), Plant::kNone, nullptr).run().holds());
}

TEST_CASE("a worker that keeps its lease through a suspend is caught") {
  CHECK(caught("absences", Plant::kIgnoresSuspends, Check::kLeasesEnd));
}

TEST_CASE("a result that is repeated behind its earlier copy is caught") {
  CHECK(caught("slow-links", Plant::kProbesOvertake, Check::kNoCopies));
}

}  // namespace
}  // namespace headrace::sim
