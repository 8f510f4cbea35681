// What a registration that is too slow loses, by its own policy.
#include <catch2/catch.hpp>

#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

Wanted wanted(Overflow overflow, std::uint64_t queue, std::string topic = "*") {
  Wanted made{std::move(topic)};
  made.overflow = overflow;
  if (queue > 0) made.queue = queue;
  return made;
}

void publish(EventPlane& plane, const std::vector<std::pair<std::string, std::string>>& events) {
  for (const auto& [topic, payload] : events) {
    REQUIRE(plane.publish(topic, {}, payload, kNone)->dropped == 0);
  }
}

std::uint64_t dropped(const EventPlane& plane) { return plane.registrations().at(0).dropped; }

}  // namespace

TEST_CASE("of a registration that drops the oldest the newest events wait, from near and far") {
  World world(2);
  const auto publisher = GENERATE(0U, 1U);
  Seen seen;
  REQUIRE(world[1].add_registration(wanted(Overflow::kDropOldest, 3), into(seen)));
  world.pump();
  publish(world[publisher], {{"a", "1"}, {"a", "2"}, {"b", "3"}, {"a", "4"}, {"b", "5"}});
  world.settle();
  CHECK(seen == Seen{"3", "4", "5"});
  CHECK(dropped(world[1]) == 2);
  CHECK(test::metric(world[1], "events_queue_dropped_total") == 2);
}

TEST_CASE("of a registration that keeps the latest one event of each topic waits") {
  World world(2);
  const auto publisher = GENERATE(0U, 1U);
  Seen seen;
  REQUIRE(world[1].add_registration(wanted(Overflow::kKeepLatest, 0), into(seen)));
  world.pump();
  publish(world[publisher], {{"a", "1"}, {"b", "2"}, {"a", "3"}, {"c", "4"}, {"a", "5"}});
  world.settle();
  CHECK(seen == Seen{"5", "2", "4"});
  CHECK(dropped(world[1]) == 2);
  publish(world[publisher], {{"a", "6"}});
  world.settle();
  CHECK(seen.back() == "6");
}

TEST_CASE("a publisher waits for no registration that drops the oldest or keeps the latest") {
  World world(1);
  const auto overflow = GENERATE(Overflow::kDropOldest, Overflow::kKeepLatest);
  const Bytes block(60'000, 'x');
  std::size_t seen = 0, sent = 0;
  REQUIRE(world[0].add_registration(wanted(overflow, 0), [&](const Event&) {
    ++seen;
    world.advance(Millis{6});  // a slow one: each turn of the worker is one event
  }));
  for (; sent < 400; ++sent) {
    const auto published = world[0].try_publish("a." + std::to_string(sent % 300), {}, block);
    REQUIRE(published->dropped == 0);
    if (sent % 10 == 0) {
      for (const auto id : std::exchange(world.stations[0]->runnable, {})) world[0].run(id);
    }
  }
  world.settle();
  CHECK(dropped(world[0]) > 0);
  CHECK(seen + dropped(world[0]) == sent);
  CHECK(world[0].idle());
}

TEST_CASE("a queue of few events holds a publisher back while its callbacks go on") {
  World world(1);
  std::vector<std::uint64_t> seen;
  REQUIRE(world[0].add_registration(wanted(Overflow::kDropNewest, 4),
                                    [&](const Event& event) { seen.push_back(event.seq); }));
  int answered = 0;
  for (int i = 0; i < 20; ++i) {
    world[0].publish_async("a", {}, {}, kPatience, [&](const Result<Published>& published) {
      CHECK(published->dropped == 0);
      ++answered;
    });
  }
  CHECK(answered == 4);
  world.live(Millis{200});
  CHECK(answered == 20);
  CHECK(seen.size() == 20);
  CHECK(std::is_sorted(seen.begin(), seen.end()));
}

TEST_CASE("an event that one of this node's registrations has no room for counts as dropped") {
  World world(1);
  Seen lively, still;
  REQUIRE(world[0].add_registration(wanted(Overflow::kDropNewest, 0, "a"), into(lively)));
  const auto id = world[0].add_registration(wanted(Overflow::kDropNewest, 1, "a"), into(still));
  REQUIRE(id);
  REQUIRE(world[0].try_publish("a", {}, "1")->dropped == 0);
  std::erase(world.stations[0]->runnable, *id);
  world.run();
  CHECK(world[0].try_publish("a", {}, "2")->dropped == 1);
  world[0].run(*id);
  world.settle();
  CHECK(lively == Seen{"1", "2"});
  CHECK(still == Seen{"1"});
}
