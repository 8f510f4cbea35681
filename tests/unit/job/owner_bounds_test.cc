// What an owner keeps in memory, and what clocks and disks that misbehave do to it.
#include "headrace/limits/node.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {

using namespace std::chrono_literals;

TEST_CASE("Of a backlog at many topics no more is at hand than there is room for") {
  OwnerWorld w({}, {.bytes_at_hand = 100'000});
  auto& consumer = w.consumer(2, "*", {20, 10});
  std::vector<NewJob> jobs;
  for (int i = 0; i < 1500; ++i)
    jobs.emplace_back(spec("work." + std::to_string(i % 500))).payload = Bytes(1000, 'x');
  for (const auto& id : w.add_many(jobs)) {
    REQUIRE(w.owner->counts().bytes_at_hand <= 200'000);
    REQUIRE(consumer.job().item.id == id);
    REQUIRE(consumer.job().item.payload.inlined.size() == 1000);
    w.finish(consumer);
  }
  CHECK(w.owner->counts().lanes <= Queues::kIdleLanes);
  CHECK(w.rows(keys::Space::kLane) == w.owner->counts().lanes);
  CHECK(w.find({.topic = "work.7"}).value().size() == 3);
}

TEST_CASE("Delayed jobs beyond the timers start at their time, too") {
  OwnerWorld w({}, {.timers = 5});
  std::vector<NewJob> jobs;
  for (int i = 0; i < 600; ++i)
    jobs.emplace_back(spec()).not_before = w.now.wall + 10s + i * 7 % 60 * 1s;
  w.add_many(jobs);
  if (GENERATE(false, true)) w.reopen();
  CHECK(w.owner->counts().timers == 5);
  auto& consumer = w.consumer(2, "*", {1000, 999});
  w.advance(9s);
  for (std::size_t second = 0; second < 60; ++second) {
    w.advance(900ms);
    REQUIRE(consumer.held.size() == 10 * second);
    w.advance(100ms);
    REQUIRE(consumer.held.size() == 10 * second + 10);
    REQUIRE(w.owner->counts().timers < 60);
  }
}

TEST_CASE("Large jobs go to a consumer no faster than they arrive") {
  OwnerWorld w;
  auto& consumer = w.consumer(2, "*", {24, 23});
  w.add(spec());
  w.finish(consumer);
  consumer.deaf = true;
  auto job = spec();
  job.payload = Bytes(limits::kWindowBytes / 4, 'x');
  w.add_many(std::vector(6, job));
  CHECK(w.owner->counts().active == 4);
  consumer.deaf = false;
  w.advance(3s);
  CHECK(consumer.held.size() == 6);  // though none has ended
}

TEST_CASE("Only what was asked for by the clock on the wall follows its jumps") {
  OwnerWorld w({.succeeded_age = 30min});
  auto& consumer = w.consumer(2);
  const auto ended = w.add(spec());
  w.finish(consumer);
  const auto retried = w.add(spec());
  w.finish(consumer, 0, JobEnd::Kind::kFail, "no", 10s);
  auto job = spec("timed");
  job.not_before = w.now.wall + 5s;
  const auto timed = w.add(job);
  const auto jump = GENERATE(1h, -1h);
  w.now.wall += jump;
  w.advance(1s);
  if (GENERATE(false, true)) {
    w.reopen();
    w.advertise(consumer);
  }
  w.advance(8800ms);
  CHECK(w.state(retried) == JobState::kDelayed);
  CHECK(w.state(timed) == (jump > 0h ? JobState::kActive : JobState::kDelayed));
  w.advance(300ms);
  CHECK(w.state(retried) == JobState::kActive);
  w.skip(29min);
  CHECK(w.info(ended));
  w.skip(1min);
  CHECK_FALSE(w.info(ended));
}

TEST_CASE("Reads that fail are told and tried again, and cost no job") {
  OwnerWorld w({}, {.timers = 1});
  auto job = spec();
  job.payload = Bytes(GENERATE(0U, 10'000U, 100'000U), 'x');
  if (GENERATE(false, true)) job.not_before = w.now.wall + 10s;
  w.add_many(std::vector(20, job));
  const int good = GENERATE(0, 1), bad = GENERATE(1, 10);
  int reads = 0;
  w.read_fails = [&] { return ++reads > good && reads <= good + bad; };
  auto& consumer = w.consumer(2, "*", {100, 99});
  w.advance(5min);
  REQUIRE(consumer.history.size() == 20);
  for (const auto& item : consumer.history)
    REQUIRE((item.deliveries == 1 && item.payload.inlined == job.payload));
  CHECK(w.log().notes.empty() == (reads <= good));
  CHECK(w.ends.empty());
}

TEST_CASE("A read that fails makes no add a new job, no completion stale, and no list empty") {
  OwnerWorld w;
  auto& consumer = w.consumer(2);
  auto job = spec();
  job.id = JobId::from_halves(5, 5);
  w.add(job);
  const auto done = w.finish(consumer);
  consumer.answers.clear();
  w.read_fails = [] { return true; };
  w.begin_add(99, {job}, true);
  w.done(consumer, done);
  CHECK(w.answers.at(99).ids.error().code == Code::kStore);
  CHECK(consumer.answers.empty());
  CHECK(w.find({}).error().code == Code::kStore);
}

TEST_CASE("A find goes page by page, and stops where its answer would be too large") {
  OwnerWorld w;
  auto ids = w.add_many(std::vector(9000, spec("waits")));
  const bool newest = GENERATE(false, true);
  if (newest) std::ranges::reverse(ids);
  int reads = 0;
  w.read_fails = [&] { return ++reads == 0; };
  const auto all = w.find({.limit = 10'000, .newest = newest}, SIZE_MAX, JobQuery::Detail::kBrief);
  CHECK(std::ranges::equal(all.value(), ids, {}, &JobInfo::id));
  CHECK((reads >= 5 && reads <= 15));  // A page has about 1,000 listed jobs.
  auto& consumer = w.consumer(2, "work");
  w.add_many(std::vector(10, spec()));
  for (int i = 0; i < 10; ++i)
    w.finish(consumer, 0, JobEnd::Kind::kOk, "", {}, Bytes(1'000'000, '\xc0'));
  CHECK(w.find({.topic = "work", .newest = newest}, 10'000'000).value().size() == 10);
  CHECK_THAT(w.find({.topic = "work"}, 2'500'000).error().message,
             Catch::StartsWith("the first 3 jobs"));
}

TEST_CASE("A read touches nothing of an owner that has ended meanwhile") {
  OwnerWorld w;
  const auto id = w.add(spec());
  w.owner->queries().look(w.now, id, [](const auto&) {});
  w.owner->queries().find(w.now, {{}, SIZE_MAX, {}, {}});
  w.turn();
  w.owner.reset();
  REQUIRE(w.log().reads.size() == 2);
  for (const auto& read : w.log().reads)
    CHECK(read(*w.store.snapshot().value()));  // for the address sanitizer
}

TEST_CASE(
    "A job whose credit went while its disk synced leaves with the next, or goes to who is free") {
  OwnerWorld w;
  auto& consumer = w.consumer(2, "*", {1, 0});
  w.add(spec());
  w.finish(consumer);
  w.begin_add(99, {spec()});
  w.owner->end_turn(w.now);
  const auto synced = std::exchange(w.log().later, {});
  const SenderKey rival{node_id(9), "default"};
  const auto rival_asks = [&](std::uint64_t number) {
    consumer.window.on_announce(rival, 1, {.number = number, .session = {}, .want = 5});
    w.advance(100ms);
  };
  w.advance(100ms);
  rival_asks(1);
  for (const auto& [after, continuation] : synced) continuation(w.now);
  w.turn();
  REQUIRE(w.owner->counts().active == 1);
  REQUIRE(consumer.held.empty());
  SECTION("the next") {
    consumer.window.forget(rival.node);
    w.advance(200ms);
    CHECK(consumer.held.size() == 1);
    CHECK(w.owner->counts().taken_back == 0);
  }
  SECTION("who is free") {
    consumer.deaf = true;
    auto& other = w.consumer(3);
    w.advance(300ms);
    REQUIRE(other.held.size() == 1);
    CHECK(other.job().item.deliveries == 1);
  }
}

}  // namespace headrace::job
