// The checkers of durable events can fail, and their scenarios reach what they are about.
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

void expect_seen(std::string_view scenario, std::set<std::string> missing) {
  for (std::uint64_t seed = 1; seed <= 500 && !missing.empty(); ++seed) {
    auto seen = World(*find_scenario(scenario), seed, Plant::kNone, nullptr).run().figures.durable;
    std::erase_if(missing, [&](const auto& what) { return seen[what] > 0; });
  }
  REQUIRE(missing == std::set<std::string>{});
}

TEST_CASE("durable events that change places are caught", "[durable]") {
  REQUIRE(caught("durable", Plant::kSwapsRows, Check::kRowsOnce));
}

TEST_CASE("a transaction that is stored in part is caught", "[durable]") {
  REQUIRE(caught("durable", Plant::kSplitsBundles, Check::kAllOrNone));
}

TEST_CASE("a skipped row that counts as sent is caught", "[durable]") {
  REQUIRE(caught("durable", Plant::kHidesSkips, Check::kRowsKept));
}

TEST_CASE("a stream that diverges without a restore is caught", "[durable]") {
  REQUIRE(caught("durable", Plant::kForgetsMarks, Check::kMarks));
}

TEST_CASE("a row that no callback got is caught", "[durable]") {
  REQUIRE(caught("durable", Plant::kSkipsCallbacks, Check::kRowsHandled));
}

TEST_CASE("a row that is handled again for nothing is caught", "[durable]") {
  REQUIRE(caught("durable", Plant::kRepeatsCallbacks, Check::kRowsHandled));
}

TEST_CASE("an attempt that is charged and has not failed is caught", "[durable]") {
  REQUIRE(caught("durable", Plant::kInventsFailures, Check::kAttempts));
}

TEST_CASE("an inbox that never drains is caught", "[durable]") {
  REQUIRE(caught("durable", Plant::kHangsCallbacks, Check::kDrains));
}

TEST_CASE("rows meet every fate in the durable scenarios", "[durable]") {
  expect_seen("durable",
              {"acknowledged at a repeat", "closed windows", "commits lost", "DEAD by crashes",
               "DEAD in inboxes", "DEAD in streams", "handled again", "outputs stored",
               "outputs void", "retried in inboxes", "retried in streams", "unrouted",
               "kept unmatched", "released unmatched"});
  expect_seen("durable-restore", {"diverged", "dropped", "expired", "lost"});
}

}  // namespace
}  // namespace headrace::sim
