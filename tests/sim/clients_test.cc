// Clients with several endpoints: they really move, repeat and join, and each check can fail.
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("simulated clients move to other nodes, and repeat and join their adds") {
  const char* scenario = GENERATE("chaos", "replicas-failover");
  std::map<std::string, std::uint64_t> seen;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    const auto report = World(*find_scenario(scenario), seed, Plant::kNone, nullptr).run();
    for (const auto& [what, count] : report.figures.durable) seen[what] += count;
  }
  for (const char* what :
       {"client moves", "client calls repeated", "client calls repeated at another node",
        "client adds joined", "client adds acknowledged", "client adds compared for order"}) {
    INFO(scenario << ": " << what);
    CHECK(seen[what] > 0);
  }
}

TEST_CASE("a client that takes an unknown outcome for success is caught losing a job") {
  CHECK(caught("owner-crash", Plant::kPresumesStored, Check::kClientKept));
}

TEST_CASE("a client that repeats an add at another owner is caught storing a job twice") {
  CHECK(caught("owner-crash", Plant::kTrustsAnyOwner, Check::kClientOnce));
}

TEST_CASE("a client whose adds do not name their predecessors is caught reordering them") {
  CHECK(caught("owner-crash", Plant::kUnchainsAdds, Check::kClientOrder));
}

}  // namespace
}  // namespace headrace::sim
