// Workflows in whole clusters: the scenarios reach each feature, and each check can fail.
#include <algorithm>
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("simulated workflows fail, are stopped and retried, and span several owners") {
  const auto expected = {"workflows succeeded",
                         "workflows failed",
                         "workflows succeeded after a retry",
                         "workflows returned",
                         "results read",
                         "failures read",
                         "parents failed by a part",
                         "parents stopped",
                         "parts stopped",
                         "parents retried",
                         "parts retried",
                         "error handlers kept",
                         "error handlers discarded",
                         "stops confirmed",
                         "stops by tag confirmed",
                         "jobs stopped by a deadline",
                         "jobs stopped by a failure"};
  for (const std::string_view name : {"workflows", "workflows-homes", "workflows-replicas"}) {
    std::map<std::string, std::uint64_t> seen;
    // Some of these events are rare, so they may need further seeds.
    const auto has_seen_all = [&] {
      return std::ranges::all_of(expected, [&](const char* what) { return seen[what] > 0; });
    };
    for (std::uint64_t seed = 1; seed <= (has_seen_all() ? 8U : 60U); ++seed) {
      const auto report = World(*find_scenario(name), seed, Plant::kNone, nullptr).run();
      for (const auto& [what, count] : report.figures.durable) seen[what] += count;
    }
    INFO(name);
    for (const char* what : expected) {
      INFO(what);
      CHECK(seen[what] > 0);
    }
    CHECK((seen["shipments of outcomes"] > 0) == (name != "workflows"));
  }
}

TEST_CASE("a parent that runs although a part has failed is caught") {
  CHECK(caught("workflows", Plant::kIgnoresFailedParts, Check::kParentsWait));
}

TEST_CASE("a parent that reads its parts in another order is caught") {
  CHECK(caught("workflows", Plant::kSwapsParts, Check::kPartsSeen));
}

TEST_CASE("an error handler that does not run after a failure is caught") {
  CHECK(caught("workflows", Plant::kForgetsErrorHandlers, Check::kWorkflowsFinish));
}

TEST_CASE("outcomes that miss their parent are caught, and the parent's owner reports them") {
  CHECK(caught("workflows-homes", Plant::kMisdirectsOutcomes, Check::kWorkflowsFinish));
  CHECK(caught("workflows-homes", Plant::kMisdirectsOutcomes, Check::kNotStuck));
}

TEST_CASE("outcomes that outlive their parent are caught") {
  CHECK(caught("workflows", Plant::kKeepsOutcomes, Check::kOutcomesErased));
}

TEST_CASE("a job that starts after a confirmed stop is caught") {
  CHECK(caught("workflows-homes", Plant::kMisdirectsStops, Check::kStopsHold));
}

TEST_CASE("simulated stops by filter complete, reach parts below parents, and meet moves") {
  std::map<std::string, std::uint64_t> seen;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    const auto report =
        World(*find_scenario("workflows-filters"), seed, Plant::kNone, nullptr).run();
    for (const auto& [what, count] : report.figures.durable) seen[what] += count;
  }
  for (const char* what :
       {"stops by filter complete", "jobs stopped by filter",
        "parts stopped below a selected parent", "moves during a stop by filter"}) {
    INFO(what);
    CHECK(seen[what] > 0);
  }
}

TEST_CASE("a stop by filter that misses a job after its second move is caught") {
  CHECK(caught("workflows-filters", Plant::kHidesSecondMoves, Check::kFiltersReach));
}

TEST_CASE("a stop by filter that ends parts before their selected parent is caught") {
  CHECK(caught("workflows-filters", Plant::kHidesParents, Check::kParentsSpared));
}

TEST_CASE("a duplicate workflow that no home recognizes is caught") {
  CHECK(caught("workflows-homes", Plant::kForgetsScope, Check::kOneOutcome));
}

}  // namespace
}  // namespace headrace::sim
