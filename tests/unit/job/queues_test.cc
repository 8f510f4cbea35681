// What waits, and in which order it comes: each part against a plain list.
#include <algorithm>
#include <deque>

#include "core/base/invariant.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {

TEST_CASE("A list of places gives back what it was given, whatever the steps between them") {
  Random random(GENERATE(range(1U, 20U)));
  PlaceList list;
  std::deque<Place> plain;
  std::uint64_t place = 1ULL << 58, step = 1;
  for (int i = 0; i < 3000; ++i) {
    if (random.chance(0.2)) step = random.below(1ULL << random.below(40));
    if (plain.empty() || random.chance(i % 1000 < 500 ? 0.7 : 0.3)) {
      place += step;
      list.push(
          plain.emplace_back(Place{place, place - (random.chance(0.1) ? random.below(place) : 0)}));
    } else {
      REQUIRE(list.front() == plain.front());
      REQUIRE(list.pop() == plain.front());
      random.chance(0.1) ? list.put_back(plain.front()) : plain.pop_front();
    }
    REQUIRE(list.size() == plain.size());
  }
}

TEST_CASE("Jobs that were added in a row take no memory while they wait") {
  PlaceList list;
  for (std::uint64_t job = 10; job < 1'000'000; job += 10) list.push({job, job});
  CHECK(list.packed_bytes() < 100);
}

TEST_CASE("Each feed has the jobs of its pattern by priority and age, whenever it was opened") {
  Random random(GENERATE(range(1U, 10U)));
  const std::vector<std::string> topics{"a", "a.b", "a.c", "a.b.c", "d.b"};
  const std::vector<std::string> patterns{"*", "a", "a.*", "a.>", "*.b", "a.b"};
  Queues queues(std::make_shared<QueueTable>());
  std::map<std::pair<int, std::uint64_t>, std::string> plain;
  for (std::uint64_t job = 1; job < 600; ++job) {
    const auto priority = static_cast<std::uint8_t>(random.below(3));
    const auto& topic = plain[{-priority, job}] = topics[random.below(topics.size())];
    queues.push(queues.admit({topic, priority}), {job, job});
    ReadySet& ready_set = queues.open_ready_set(
        queues.all().front(), *TopicPattern::parse(patterns[random.below(patterns.size())]));
    std::vector<std::uint64_t> expected;
    for (const auto& [order, its] : plain) {
      if (ready_set.topics.matches(its)) expected.push_back(order.second);
    }
    REQUIRE(queues.upcoming(ready_set, 1000) == expected);
    REQUIRE(ready_set.offered == expected.size());
    if (!expected.empty() && random.chance(0.8)) {
      Lane& lane = *ready_set.ready.begin()->second;
      REQUIRE(queues.start(lane).job == expected.front());
      plain.erase({-lane.priority, expected.front()});
    }
    if (random.chance(0.2)) queues.close_ready_set(ready_set);
    queues.invariants();
  }
}

TEST_CASE("The invariants of the queues name a count that disagrees with the lanes") {
  Queues queues(std::make_shared<QueueTable>());
  Lane& lane = queues.admit({"a", 4});
  queues.push(lane, {1, 1});
  queues.invariants();
  lane.waiting.pop();
  CHECK_THROWS_AS(queues.invariants(), BrokenInvariant);
  CHECK_THROWS_WITH(queues.invariants(),
                    Catch::StartsWith("The head of a lane is its first waiting job."));
}

TEST_CASE("Of parked jobs only those are looked up whose time is near") {
  DelayedSet delayed(0);
  for (unsigned job = 0; job < kSegmentJobs; ++job)
    delayed.park(job, std::chrono::hours{job * 37 % kSegmentJobs});
  for (unsigned hour = 0; hour < kSegmentJobs; ++hour) {
    const auto jobs = delayed.unpark(std::chrono::hours{hour});
    REQUIRE(jobs.size() == 1);
    REQUIRE(jobs[0] * 37 % kSegmentJobs == hour);
  }
}

TEST_CASE("Each queue goes by its own type, and all together keep to a consumer's mark") {
  OwnerWorld w;
  QueueSpec keyed{"single"};
  REQUIRE(read_options(keyed, {{"topics", "one.>"}, {"type", "keyed"}}));
  w.owner->set_queues(w.now, std::make_shared<QueueTable>(std::vector{keyed}));
  auto& consumer = w.consumer(2, "*", {5, 4});
  const auto single = w.add_many(std::vector(3, spec("one.a")));
  REQUIRE(consumer.held.size() == 1);
  CHECK(consumer.job().item.window.queue == "single");
  CHECK(w.info(single[2])->queue == "single");
  CHECK(w.info(w.add_many(std::vector(20, spec())).back())->queue == "default");
  CHECK(consumer.held.size() == 5);
  for (int i = 0; i < 23; ++i) {
    REQUIRE(consumer.held.size() <= 5);
    REQUIRE(std::ranges::count(consumer.held, "one.a",
                               [](const auto& job) { return job.item.topic; }) <= 1);
    w.finish(consumer);
  }
  CHECK(w.stored(JobState::kSucceeded) == 23);
}

TEST_CASE("A job that has been delayed joins the end of its lane") {
  OwnerWorld w;
  auto& consumer = w.consumer(2, "*", {1, 0});
  const auto ids = w.add_many(std::vector(3, spec()));
  w.finish(consumer, 0, JobEnd::Kind::kFail, "no", Millis{0});
  w.advance(Millis{100});
  const auto later = w.add(spec());
  for (const auto& id : {ids[1], ids[2], ids[0], later}) {
    CHECK(consumer.job().item.id == id);
    w.finish(consumer);
  }
}

}  // namespace headrace::job
