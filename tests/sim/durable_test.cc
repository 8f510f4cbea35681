// The checkers of durable events can fail, and their scenarios reach what they are about.
#include <catch2/catch.hpp>

#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

bool shows(Plant plant, Check check) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    const auto report = World(*find_scenario("durable"), seed, plant, nullptr).run();
    if (!report.broken[static_cast<std::size_t>(check)].empty()) return true;
  }
  return false;
}

void expect_seen(std::string_view scenario, std::set<std::string> missing) {
  for (std::uint64_t seed = 1; seed <= 50 && !missing.empty(); ++seed) {
    auto seen = World(*find_scenario(scenario), seed, Plant::kNone, nullptr).run().figures.durable;
    std::erase_if(missing, [&](const auto& what) { return seen[what] > 0; });
  }
  REQUIRE(missing == std::set<std::string>{});
}

TEST_CASE("durable events that change places are caught", "[durable]") {
  REQUIRE(shows(Plant::kSwapsRows, Check::kRowsOnce));
}

TEST_CASE("a transaction that is stored in part is caught", "[durable]") {
  REQUIRE(shows(Plant::kSplitsBundles, Check::kAllOrNone));
}

TEST_CASE("a skipped row that counts as sent is caught", "[durable]") {
  REQUIRE(shows(Plant::kHidesSkips, Check::kRowsKept));
}

TEST_CASE("a stream that diverges without a restore is caught", "[durable]") {
  REQUIRE(shows(Plant::kForgetsMarks, Check::kMarks));
}

TEST_CASE("a row that no callback got is caught", "[durable]") {
  REQUIRE(shows(Plant::kSkipsCallbacks, Check::kRowsHandled));
}

TEST_CASE("a row that is handled again for nothing is caught", "[durable]") {
  REQUIRE(shows(Plant::kRepeatsCallbacks, Check::kRowsHandled));
}

TEST_CASE("an attempt that is charged and has not failed is caught", "[durable]") {
  REQUIRE(shows(Plant::kInventsFailures, Check::kAttempts));
}

TEST_CASE("an inbox that never drains is caught", "[durable]") {
  REQUIRE(shows(Plant::kHangsCallbacks, Check::kDrains));
}

TEST_CASE("rows meet every fate in the durable scenarios", "[durable]") {
  expect_seen("durable",
              {"acknowledged at a repeat", "closed windows", "commits lost", "DEAD by crashes",
               "DEAD in inboxes", "DEAD in streams", "handled again", "outputs stored",
               "outputs void", "retried in inboxes", "retried in streams", "unrouted"});
  expect_seen("durable-restore", {"diverged", "dropped", "expired", "lost"});
}

}  // namespace
}  // namespace headrace::sim
