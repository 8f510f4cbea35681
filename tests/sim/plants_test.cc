// A checker that never fails checks nothing: each is shown a world with a mistake in it.
#include <catch2/catch.hpp>

#include "tests/sim/caught.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

TEST_CASE("a disk that says synced too soon is caught") {
  REQUIRE(caught("steady", Plant::kCommitsTooSoon, Check::kBeforeCommit));
}

TEST_CASE("a write that the disk forgets is caught as a lost job") {
  REQUIRE(caught("owner-crash", Plant::kLosesWrites, Check::kNothingLost));
}

TEST_CASE("an outcome that changes is caught") {
  REQUIRE(caught("steady", Plant::kRewritesOutcomes, Check::kOneOutcome));
}

TEST_CASE("a job that runs twice for nothing is caught") {
  REQUIRE(caught("steady", Plant::kRunsTwice, Check::kNeedlessRuns));
}

TEST_CASE("completions that never arrive are caught as jobs that do not end") {
  Scenario scenario = *find_scenario("steady");
  scenario.jobs = 3;  // Each job is delivered again and again for hours of virtual time.
  const auto report = World(scenario, 1, Plant::kSwallowsEnds, nullptr).run();
  REQUIRE_FALSE(report.broken[static_cast<std::size_t>(Check::kAllDone)].empty());
}

TEST_CASE("jobs of one place that run side by side are caught") {
  REQUIRE(caught("quick-limits", Plant::kIgnoresPlaces, Check::kLimits));
}

TEST_CASE("work that stands still without a stall is caught") {
  const auto report = World(*find_scenario("standstills"), 1, Plant::kHidesStalls, nullptr).run();
  REQUIRE(std::ranges::any_of(report.broken[static_cast<std::size_t>(Check::kStalls)],
                              [](const auto& text) { return text.ends_with("stands still"); }));
}

TEST_CASE("hung callbacks and clocks that go back are reported as stalls") {
  using Cause = call::WaitingWork::Cause;
  const auto is_reported = [](const char* scenario, Plant plant, Cause cause) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      if (World(*find_scenario(scenario), seed, plant, nullptr).run().figures.stalls.contains(cause)) return true;
    }
    return false;
  };
  CHECK(is_reported("durable", Plant::kHangsCallbacks, Cause::kUndelivered));
  CHECK(is_reported("schedules", Plant::kNone, Cause::kScheduleAhead));
  CHECK(is_reported("standstills", Plant::kNone, Cause::kWorkersStuck));
}

TEST_CASE("a payload that changes on its way is caught") {
  REQUIRE(caught("steady", Plant::kSpoilsPayloads, Check::kWhole));
}

TEST_CASE("a call that is answered twice is caught") {
  REQUIRE(caught("steady", Plant::kAnswersTwice, Check::kAnswers));
}

TEST_CASE("a machine that hears nobody is caught as a view apart") {
  REQUIRE(caught("steady", Plant::kDeafMachine, Check::kViews));
}

TEST_CASE("a consumer that holds more than its mark is caught") {
  REQUIRE(caught("steady", Plant::kHalvesMarks, Check::kHighWater));
}

TEST_CASE("a count that disagrees with its table is caught, with the node and the invariant") {
  const auto report = World(*find_scenario("steady"), 1, Plant::kMiscountsLaneSets, nullptr).run();
  const auto& broken = report.broken[static_cast<std::size_t>(Check::kInvariants)];
  REQUIRE_FALSE(broken.empty());
  CHECK_THAT(broken.front(), Catch::Matches("m[0-9]+, turn 1: The counts of a queue are the sums "
                                            "over its lane sets.*invariants.cc:[0-9]+.*"));
}

TEST_CASE("a job that is handed out without end is caught") {
  REQUIRE(caught("steady", Plant::kCountsDeliveries, Check::kDeliveries));
}

TEST_CASE("jobs of a key that run side by side are caught") {
  REQUIRE(caught("queues", Plant::kForgetsKeys, Check::kOrder));
}

TEST_CASE("a job that is charged and is no poison is caught") {
  REQUIRE(caught("poison", Plant::kBlamesOthers, Check::kProbation));
}

TEST_CASE("a job that a broken worker ruins is caught") {
  REQUIRE(caught("broken-workers", Plant::kHidesBreakage, Check::kBrokenWorkers));
}

TEST_CASE("talk of jobs when there are none is caught") {
  REQUIRE(caught("steady", Plant::kTalksAtRest, Check::kRest));
}

TEST_CASE("shared records of which nobody hears are caught as stores that differ") {
  REQUIRE(caught("settings", Plant::kHidesRecords, Check::kRecordsAgree));
}

TEST_CASE("a change that is acknowledged and not made is caught") {
  REQUIRE(caught("settings", Plant::kForgetsChanges, Check::kChangesKept));
}

TEST_CASE("a frame that cannot be read is caught") {
  REQUIRE(caught("steady", Plant::kGarblesFrames, Check::kProtocol));
}

TEST_CASE("a callback that gets an event twice is caught") {
  REQUIRE(caught("events", Plant::kRepeatsEvents, Check::kEventsOrder));
}

TEST_CASE("an event that a selector refuses and that comes all the same is caught") {
  REQUIRE(caught("events", Plant::kForgetsSelectors, Check::kEventsWanted));
}

TEST_CASE("a slow registration that loses other events than it chose to is caught") {
  REQUIRE(caught("events", Plant::kForgetsOverflow, Check::kEventsReach));
}

TEST_CASE("a slow registration that holds up the others is caught") {
  REQUIRE(caught("events", Plant::kWaitsForTheSlow, Check::kEventsReach));
}

TEST_CASE("a slow registration that loses events uncounted is caught") {
  REQUIRE(caught("events", Plant::kLosesUncounted, Check::kEventsReach));
}

TEST_CASE("a subscription that stays deaf, out of date or ignorant of its misses is caught") {
  CHECK(caught("outages", Plant::kNeverCompares, Check::kEventsReach));
  CHECK(caught("outages", Plant::kIgnoresRepeats, Check::kRetainedConverge));
  CHECK(caught("outages", Plant::kHidesMisses, Check::kMissesCounted));
}

TEST_CASE("an answer that somebody else gave is caught") {
  REQUIRE(caught("events", Plant::kMixesAnswers, Check::kRequests));
}

TEST_CASE("an event that does not reach everybody once faults are over is caught") {
  REQUIRE(caught("events", Plant::kLosesEvents, Check::kEventsReach));
}

}  // namespace
}  // namespace headrace::sim
