// Schedules whose clock shows a wrong date, whose first time is now, and whose consumer is away.
#include "tests/unit/peer/schedule_world.h"

namespace headrace {
namespace {

constexpr std::chrono::days kUntil2098{71 * 365};

TEST_CASE("A schedule resumes after one start in 2098, though another node has copied its mark") {
  const std::chrono::days ahead{GENERATE(71 * 365, 31)};
  const bool home_returns = GENERATE(true, false);
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  REQUIRE(w.set({.when = {"every 10s"}, .overlap = Overlap::kAllow}));
  w.home.clock_ahead = ahead;
  REQUIRE(w.restart(w.home));
  REQUIRE(w.until([&] {
    const auto last = w.show(other).last;
    return last && last->due > w.now.wall + ahead - 1min;
  }));
  const auto fired = w.show(other).counts.fired;

  w.home.clock_ahead = {};
  w.home.cut = !home_returns;
  REQUIRE(w.restart(w.home));
  REQUIRE(w.until([&] { return w.show(other).last.value().due <= w.now.wall; }));
  CHECK(w.show(other).counts.fired > fired);

  w.home.cut = false;
  REQUIRE(w.until([&] { return w.show(other).last.value().node == w.home.id(); }));
  const auto resumed = w.counts().fired;
  w.advance(30s);
  CHECK(w.counts().fired == resumed + 3);
  CHECK(w.show(other).remark.empty());
}

TEST_CASE("A schedule that was declared in 2098, or had finished then, resumes too") {
  ScheduleWorld w;
  const bool declared_then = GENERATE(true, false);
  const ScheduleSpec spec{.when = {"every 1h"},
                          .catch_up = CatchUp::kNone,
                          .last = std::chrono::sys_days{2030y / 1 / 1}};
  if (!declared_then) REQUIRE(w.set(spec));
  w.jump(kUntil2098);
  if (declared_then) REQUIRE(w.set(spec));
  REQUIRE(w.show(w.home).state == ScheduleState::kFinished);
  w.jump(-kUntil2098);
  w.jump(1h);
  CHECK(w.counts().fired == 1);
}

TEST_CASE("After a step backwards of up to thirty days no time fires twice") {
  ScheduleWorld w;
  REQUIRE(w.set({.when = {"every 1h"}, .overlap = Overlap::kAllow}));
  w.jump(1h);
  w.jump(-std::chrono::days{30});
  w.jump(1h);
  w.jump(std::chrono::days{30} - 1h);
  CHECK(w.counts().fired == 1);
  w.jump(1h);
  CHECK(w.counts().fired == 2);
}

TEST_CASE("A clock that was years behind does not catch up what had fired before") {
  ScheduleWorld w;
  REQUIRE(w.set({.when = {"every 1h"}, .catch_up = CatchUp::kAll, .overlap = Overlap::kAllow}));
  w.jump(3h);
  w.jump(-std::chrono::days{1000});
  REQUIRE(w.restart(w.home));
  w.jump(std::chrono::days{1000} + 2h);
  CHECK(w.counts().fired == 5);
}

TEST_CASE("A first time that has only just passed fires, once") {
  const auto [every, ago, fired] = GENERATE(table<std::string, Millis, std::uint64_t>(
      {{"1h", 0ms, 1}, {"1h", 5ms, 1}, {"1h", 60s, 1}, {"1h", 61s, 0}, {"10s", 25s, 0}}));
  ScheduleWorld w;
  const ScheduleSpec spec{.when = {"every " + every},
                          .catch_up = CatchUp::kAll,
                          .overlap = Overlap::kAllow,
                          .first = w.now.wall - ago};
  REQUIRE(w.set(spec));
  w.advance(100ms);
  CHECK(w.counts().fired == fired);
  REQUIRE(w.set(spec));
  w.advance(100ms);
  CHECK(w.counts().fired == fired);

  REQUIRE(w.change(ScheduleHow::kRemove, "s"));
  REQUIRE(w.set(spec));
  w.advance(100ms);
  w.home.peer->add_consumer(w.now, {TopicPattern::parse("work").value(), 4, {}});
  w.advance(1s);
  CHECK(w.home.started.size() == fired);
}

TEST_CASE("Without catch-up, a stand-in's job does not wait for a consumer that is away") {
  const auto rule = GENERATE(CatchUp::kNone, CatchUp::kOne);
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  w.home.peer->add_consumer(w.now, {TopicPattern::parse("work").value(), 1, {}});
  REQUIRE(w.set({.when = {"every 100s"}, .catch_up = rule}));
  w.advance(3s);
  w.home.cut = true;
  w.home.peer->set_room(false);  // so that it fires nothing, like a node that is down
  w.advance(110s);
  REQUIRE(w.show(other).last.value().node == other.id());
  w.home.cut = false;
  REQUIRE(w.restart(w.home));
  w.home.peer->add_consumer(w.now, {TopicPattern::parse("work").value(), 1, {}});
  w.advance(30s);
  CHECK(w.home.started.size() == (rule == CatchUp::kNone ? 0 : 1));
  if (rule == CatchUp::kNone) CHECK(w.show(w.home).outcome.value().state == JobState::kExpired);
}

TEST_CASE("Without catch-up, a stand-in's job does wait for a consumer that is busy") {
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  other.peer->add_consumer(w.now, {TopicPattern::parse("*").value(), 1, {}});
  REQUIRE(w.set({.when = {"every 30s"}, .catch_up = CatchUp::kNone, .overlap = Overlap::kAllow}));
  w.advance(1s);
  w.home.cut = true;
  REQUIRE(w.until([&] { return other.started.size() == 1; }));
  w.advance(45s);
  w.finish(other, 0);
  w.advance(1s);
  CHECK(other.started.size() == 2);
}

TEST_CASE("A returning home catches up only the times that an offline store has not fired") {
  const bool other_fires = GENERATE(false, true);
  const auto rule = GENERATE(CatchUp::kOne, CatchUp::kAll);
  CAPTURE(other_fires, rule);
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  REQUIRE(w.set({.when = {"every 60s"}, .catch_up = rule, .overlap = Overlap::kAllow}));
  w.advance(3s);
  const auto jobs_at = [&](TestPeer& one) {
    const auto number = w.next_call();
    one.peer->ask(w.now, number, call::FindJobs{{JobState::kQueued, "", 1000}}, kNever);
    w.settle();
    return std::get<FoundJobs>(one.answers.at(number).value()).jobs.size();
  };
  w.home.cut = true;
  w.home.peer->set_room(false);  // so that it fires nothing, like a node that is down
  other.peer->set_room(other_fires);
  w.advance(130s);
  other.cut = true;
  other.peer->set_room(false);
  w.home.cut = false;
  REQUIRE(w.restart(w.home));
  w.advance(25s);
  CHECK(jobs_at(w.home) == 0);
  CHECK_THAT(w.show(w.home).remark, Catch::Contains("host forget"));
  w.advance(35s);
  CHECK(jobs_at(w.home) == 1);  // The third time fires as usual.
  REQUIRE(w.restart(w.home));
  other.cut = false;
  w.meet();
  w.advance(20s);
  CHECK(jobs_at(other) == (other_fires ? 2 : 0));
  CHECK(jobs_at(w.home) == (other_fires ? 1 : rule == CatchUp::kAll ? 3 : 2));
  CHECK(w.show(w.home).remark.empty());
}

}  // namespace
}  // namespace headrace
