// Schedules in whole Peers, on a clock of the test's.
#include "core/schedule/marks.h"
#include "core/store/keys.h"
#include "core/store/quarantine.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/schedules.h"
#include "tests/unit/peer/schedule_world.h"

namespace headrace {
namespace {

TEST_CASE("After a pause a schedule catches up the last thousand times, and counts ten thousand") {
  const auto [minutes, caught_up, missed] = GENERATE(table<int, std::uint64_t, std::uint64_t>(
      {{1000, 1000, 0}, {1001, 1000, 1}, {11'000, 1000, 10'000}, {5'000'000, 1000, 10'000}}));
  ScheduleWorld w;
  REQUIRE(w.set({.when = {"every 1m"}, .catch_up = CatchUp::kAll}));
  w.jump(std::chrono::minutes{minutes} + 30s);
  const auto info = w.show(w.home);
  CHECK(std::tie(info.counts.fired, info.counts.caught_up, info.counts.missed) ==
        std::tie(caught_up, caught_up, missed));
  CHECK(info.last.value().due ==
        std::chrono::sys_days{2027y / 1 / 1} + std::chrono::minutes{minutes});
}

TEST_CASE("A slow disk delays a catch-up, and a second pause meanwhile makes no second one") {
  const auto second_pause = GENERATE(0h, 3h);
  ScheduleWorld w;
  REQUIRE(w.set({.when = {"every 1h"}, .overlap = Overlap::kAllow}));
  w.home.reads_stand_still = true;
  w.jump(150min);
  w.jump(second_pause);
  w.advance(5s);
  REQUIRE(w.counts().fired == 0);
  w.home.reads_stand_still = false;
  w.settle();
  const auto info = w.show(w.home);
  CHECK(info.counts.fired == 1);
  CHECK(info.last.value().due == std::chrono::sys_days{2027y / 1 / 1} + 2h + second_pause);
}

TEST_CASE("A time is in time for a tenth of the way to the next, and a minute at the most") {
  const auto [every, late, fires] =
      GENERATE(table<std::chrono::seconds, std::chrono::seconds, bool>(
          {{100s, 7s, true}, {100s, 11s, false}, {1h, 57s, true}, {1h, 61s, false}}));
  ScheduleWorld w;
  REQUIRE(w.set({.when = {"every " + std::to_string(every.count())}, .catch_up = CatchUp::kNone}));
  w.jump(every + late - 1s);
  CHECK(w.counts().fired == (fires ? 1 : 0));
  CHECK(w.counts().missed == (fires ? 0 : 1));
}

TEST_CASE("A clock that began in 1970 has missed nothing, and one that goes back repeats nothing") {
  ScheduleWorld w;
  const auto today = w.now.wall.time_since_epoch();
  w.home.clock_ahead = -today + 1s;
  REQUIRE(w.set({.when = {"every 1h"}, .catch_up = CatchUp::kAll, .overlap = Overlap::kAllow}));
  w.jump(today);
  CHECK(w.counts().fired + w.counts().missed == 0);
  w.jump(3h);
  CHECK(w.counts().fired == 3);
  w.jump(-2h);
  CHECK_THAT(w.show(w.home).remark, Catch::Contains("nothing fires until 2027-01-01T03:00"));
  w.jump(1h);
  w.jump(1h);
  CHECK(w.counts().fired == 3);
  w.jump(1h);
  CHECK(w.counts().fired == 4);
}

TEST_CASE("A date that was declared before the clock was set fires") {
  ScheduleWorld w;
  const auto today = w.now.wall.time_since_epoch();
  w.home.clock_ahead = -today + 1s;
  REQUIRE(w.set({{"at 2027-01-01 09:00"}}));
  w.jump(today);
  w.jump(9h);
  CHECK(w.counts().fired == 1);
}

TEST_CASE("Jitter spreads the firings over its span, and leaves out none") {
  ScheduleWorld w;
  REQUIRE(w.set({.when = {"every 10s"}, .overlap = Overlap::kAllow, .jitter = 4s}));
  std::set<Micros> delays;
  for (std::uint64_t times = 1; times <= 20; ++times) {
    REQUIRE(w.until([&] { return w.counts().fired == times; }));
    const auto last = w.show(w.home).last.value();
    CHECK(last.due == std::chrono::sys_days{2027y / 1 / 1} + 10s * times);
    delays.insert(last.at - last.due);
  }
  CHECK(*delays.begin() >= 0s);
  CHECK(*delays.rbegin() <= 4s + 100ms);  // a step of the clock
  CHECK(*delays.rbegin() - *delays.begin() > 2s);
}

TEST_CASE("No time before the first or behind the last fires, or is missed") {
  ScheduleWorld w;
  const WallTime midnight = std::chrono::sys_days{2027y / 1 / 1};
  REQUIRE(w.set({.when = {"@hourly"},
                 .catch_up = CatchUp::kAll,
                 .first = midnight + 2h,
                 .last = midnight + 4h}));
  w.jump(9h);
  const auto info = w.show(w.home);
  CHECK(info.counts.fired == 3);
  CHECK(info.counts.missed == 0);
  CHECK(info.state == ScheduleState::kFinished);
}

TEST_CASE("Of large schedules that were removed the oldest is forgotten at a mebibyte") {
  ScheduleWorld w;
  const Declarer file{DeclaredBy::kFile, "node.toml"}, person{DeclaredBy::kPerson, "somebody"};
  const ScheduleSpec spec{{"@yearly"}, JobSpec{.topic = "work", .payload = Bytes(60'000, 'x')}};
  for (int i = 0; i < 18; ++i) {
    REQUIRE(w.set(spec, std::to_string(i), file));
    REQUIRE(w.change(ScheduleHow::kRemove, std::to_string(i), person));
    w.now.wall += 1us;
  }
  CHECK(w.set(spec, "1", file).value().rows.at(0).info.state == ScheduleState::kRemoved);
  CHECK(w.set(spec, "0", file).value().rows.at(0).info.state == ScheduleState::kActive);
}

TEST_CASE("On a full disk the same is declared again, and nothing else") {
  ScheduleWorld w;
  REQUIRE(w.set({{"@daily"}}));
  w.home.peer->set_room(false);
  CHECK(w.set({{"@daily"}}).value().rows.at(0).info.name == "s");
  CHECK(w.set({{"@hourly"}}).error().code == Code::kFull);
  CHECK(w.change(ScheduleHow::kRemove, "s"));
}

TEST_CASE("What passed before a declaration or while it was suspended is never caught up") {
  ScheduleWorld w;
  const ScheduleSpec spec{.when = {"every 1h", "at 2026-12-31 23:30"}, .catch_up = CatchUp::kAll};
  REQUIRE(w.set(spec));
  REQUIRE(w.change(ScheduleHow::kSuspend, "s"));
  w.jump(5h);
  CHECK(w.set(spec).value().rows.at(0).info.state == ScheduleState::kSuspended);
  REQUIRE(w.change(ScheduleHow::kResume, "s"));
  w.advance(2s);
  CHECK(w.counts().fired + w.counts().missed == 0);
  w.jump(1h);
  CHECK(w.counts().fired == 1);
}

TEST_CASE("A home that has slept does not fire what was removed meanwhile") {
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  REQUIRE(w.set({{"every 1h"}}));
  w.advance(3s);
  w.home.cut = true;
  REQUIRE(w.call_at(
      other, call::ChangeSchedule{ScheduleHow::kRemove, "s", wire::ChangeId::from_halves(2, 2)}));
  w.home.cut = false;
  w.jump(2h);
  REQUIRE(w.until([&] { return !w.call_at(w.home, call::ViewSchedules{"s"}); }));
  w.home.peer->add_consumer(w.now, {TopicPattern::parse("work").value(), 1, {}});
  w.advance(1s);
  CHECK(w.home.started.empty());
}

TEST_CASE("Two nodes that create the same schedule at once fire each time once") {
  // A record leaves its node after the sync, and either node's record may win.
  const auto [first_sync, second_sync] =
      GENERATE(table<Millis, Millis>({{500ms, 500ms}, {100ms, 5s}, {5s, 100ms}}));
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  w.advance(3s);
  const auto definition = to_definition({.when = {"every 100ms"},
                                         .job = JobSpec{"work"},
                                         .catch_up = CatchUp::kAll,
                                         .overlap = Overlap::kAllow});
  for (TestPeer* one : {&w.home, &other}) {
    const auto number = w.next_call();
    one->disk_stands_still = true;
    one->peer->ask(
        w.now, number,
        call::ChangeSchedule{
            ScheduleHow::kSet, "s", wire::ChangeId::from_halves(1, number), {}, definition.value()},
        kNever);
  }
  w.settle();
  for (Millis passed{}; passed < 6s; passed += 100ms) {
    w.home.disk_stands_still = passed < first_sync;
    other.disk_stands_still = passed < second_sync;
    w.advance(100ms);
  }
  std::vector<JobId> jobs;
  for (TestPeer* one : {&w.home, &other}) {
    const auto number = w.next_call();
    one->peer->ask(w.now, number, call::FindJobs{{JobState::kQueued, "", 1000}}, kNever);
    w.settle();
    for (const auto& job : std::get<FoundJobs>(one->answers.at(number).value()).jobs)
      jobs.push_back(job.id);
  }
  CHECK(jobs.size() == 60);
  CHECK(std::set(jobs.begin(), jobs.end()).size() == jobs.size());
}

TEST_CASE("A new schedule waits for a round trip, or for two seconds if a node is silent") {
  const bool silent = GENERATE(false, true);
  ScheduleWorld w;
  w.add(2, true);
  w.meet();
  w.advance(3s);
  if (silent)
    w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kMarksTell; };
  REQUIRE(w.set({.when = {"every 1h"}, .first = w.now.wall}));
  if (silent) {
    w.advance(1900ms);
    CHECK(w.counts().fired == 0);
    w.advance(100ms);
  }
  CHECK(w.counts().fired == 1);
}

TEST_CASE("A home gives way with the first hundred times that were fired for it, too") {
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  REQUIRE(w.set({.when = {"every 100ms"}, .catch_up = CatchUp::kAll, .overlap = Overlap::kAllow}));
  w.advance(3s);
  w.home.cut = true;
  w.advance(30s);
  REQUIRE(w.show(other).fires_at == other.id());
  w.home.cut = false;
  REQUIRE(w.until([&] { return w.show(other).fires_at == w.home.id(); }));
  w.advance(3s);
  const auto number = w.next_call();
  w.home.peer->ask(w.now, number, call::FindJobs{{JobState::kDropped, "", 1000}}, kNever);
  w.settle();
  CHECK(std::get<FoundJobs>(w.home.answers.at(number).value()).jobs.size() == limits::kStoodIn);
}

TEST_CASE("A stand-in that finds the home's own job has made none for the home to give way to") {
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  REQUIRE(w.set({{"at 2027-01-01 00:01"}}));
  w.advance(3s);
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kMarksTell; };
  REQUIRE(w.until([&] { return w.counts().fired == 1; }));
  w.hand_over(w.home);
  w.home.cut = true;
  w.advance(60s);
  REQUIRE(w.show(other).last.value().node == other.id());
  w.home.cut = false;
  REQUIRE(w.until([&] { return w.show(other).fires_at == w.home.id(); }));
  w.hand_over(other);
  w.loses = {};
  w.advance(15s);
  w.home.peer->add_consumer(w.now, {TopicPattern::parse("work").value(), 2, {}});
  w.advance(1s);
  CHECK(w.home.started.size() == 1);
}

TEST_CASE("For a home that is retired by hand another node fires, without failover too") {
  ScheduleWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  REQUIRE(w.set({.when = {"every 1m"}, .overlap = Overlap::kAllow, .failover = false}));
  w.advance(3s);
  w.home.cut = true;
  w.advance(200s);
  CHECK(w.show(other).state == ScheduleState::kWaiting);
  const auto name = "$store." + w.home.id().hex();
  other.peer->ask(w.now, w.next_call(), call::ChangeSetting{{}, name, Bytes("\xc2")}, kNever);
  w.advance(5s);
  const auto info = w.show(other);
  CHECK(info.fires_at == other.id());
  CHECK(info.counts.caught_up == 1);
  CHECK(info.counts.missed == 2);
}

TEST_CASE("A thousand removals of declared schedules are remembered") {
  ScheduleWorld w;
  const Declarer file{DeclaredBy::kFile, "node.toml"}, person{DeclaredBy::kPerson, "somebody"};
  for (std::size_t i = 0; i <= limits::kEndedSchedules; ++i) {
    REQUIRE(w.set({{"@yearly"}}, std::to_string(i), file));
    REQUIRE(w.change(ScheduleHow::kRemove, std::to_string(i), person));
    w.now.wall += 1us;
  }
  const auto remembered = w.set({{"@yearly"}}, "1", file).value();
  CHECK(remembered.rows.at(0).info.state == ScheduleState::kRemoved);
  CHECK_THAT(remembered.warning,
             Catch::Contains("somebody removed") && Catch::Contains("stays removed"));
  CHECK(w.set({{"@yearly"}}, "0", file).value().rows.at(0).info.state == ScheduleState::kActive);
  CHECK_THAT(w.set({{"@daily"}}, "1", file).value().warning, Catch::Contains("is restored"));
}

TEST_CASE("A schedule is taken at its limits, and refused past them") {
  ScheduleWorld w;
  for (const std::size_t more : {0U, 1U}) {
    CHECK(w.set({{"@daily"}}, std::string(limits::kScheduleNameBytes + more, 'n')).has_value() ==
          (more == 0));
    JobSpec job{.topic = "work",
                .tags = std::vector<std::string>(limits::kJobTags - 1 + more, "t")};
    CHECK(w.set({{"@daily"}, job}).has_value() == (more == 0));
    job = {.topic = "work", .payload = Bytes(61'000 + 500 * more, 'x')};
    CHECK(w.set({{"@daily"}, job}).has_value() == (more == 0));
  }
}

TEST_CASE("A mark that cannot be read is set aside, and those behind it are read") {
  MemoryStore store;
  auto rows = schedule::Marks::row_of({"b", 7});
  rows.put(Bytes(keys::space(keys::Space::kFired).view()) + "a", "damaged");
  REQUIRE(store.write(rows, true));
  Turn turn;
  schedule::Marks marks;
  REQUIRE(marks.open(turn, *store.snapshot().value()));
  CHECK(marks.names() == std::vector<std::string>{"b"});
  REQUIRE(store.write(turn.batch(Level::kDisk), true));
  CHECK(count_quarantined(*store.snapshot().value()).value() == 1);
}

TEST_CASE("A shared record that is no schedule is passed over") {
  ScheduleWorld w;
  w.home.peer->ask(w.now, w.next_call(), call::ChangeSetting{{}, "$schedule.s", Bytes("\xc3")},
                   kNever);
  CHECK(w.call_at(w.home, call::ViewSchedules{"", true}).value().rows.empty());
  REQUIRE(w.set({{"every 1s"}}));
  w.advance(2s);
  CHECK(w.counts().fired == 1);
}

}  // namespace
}  // namespace headrace
