#include <catch2/catch.hpp>

#include "headrace/limits/events.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

const Bytes kBlock(60'000, 'x');
const MonoTime kBegin = World(0).now();

// Waits for room, for 5 ms at least, while the callbacks of one registration never run.
void publish(World& world, std::string_view topic, BytesView payload, RegistrationId still) {
  std::optional<std::uint32_t> dropped;
  world[0].publish_async(topic, {}, payload, kPublishTimeout,
                         [&](const Result<Published>& done) { dropped = done->dropped; });
  do {
    world.pump();
    std::erase(world.stations[1]->runnable, still);
    world.run();
    world.pass(Millis{5});
  } while (!dropped);
  REQUIRE(*dropped == 0);
}

}  // namespace

TEST_CASE("a registration whose callbacks stand still loses events, and the others none") {
  World world(2);
  Seen lively, still;
  REQUIRE(world[1].add_registration({"a"}, into(lively)));
  const auto id = world[1].add_registration({"a"}, into(still));
  REQUIRE(id);
  world.settle();
  std::size_t sent = 0;
  for (; sent < 600; ++sent) publish(world, "a", kBlock, *id);
  CHECK(world.now() - kBegin < Millis{600 * 5 + 520});  // it was waited for once
  world.live(Millis{200});
  CHECK(lively.size() == sent);
  const auto dropped = test::metric(world[1], "events_queue_dropped_total");
  CHECK(dropped > 0);
  world[1].run(*id);  // at last
  world.settle();
  CHECK(still.size() == sent - dropped);
  CHECK(still.size() * kBlock.size() <= limits::kRegistrationQueueBytes);
  CHECK(still.size() * kBlock.size() >= limits::kRegistrationQueueBytes - 4 * kBlock.size());
}

TEST_CASE("a full queue whose callbacks go on holds the publisher back, and nothing is lost") {
  World world(2);
  std::size_t seen = 0;
  REQUIRE(world[1].add_registration({"a"}, [&](const Event&) {
    ++seen;
    world.advance(Millis{2});  // what waits is done with in half a second
  }));
  world.settle();
  std::size_t sent = 0, refused = 0;
  for (int i = 0; i < 2'400; ++i) {
    const auto published = world[0].try_publish("a", {}, kBlock);
    REQUIRE(published);
    published->dropped == 0 ? ++sent : ++refused;
    if (i % 4 != 0) continue;
    world.pump();
    for (const auto id : std::exchange(world.stations[1]->runnable, {})) world[1].run(id);
    world.pass(Millis{5});
  }
  CHECK(refused > 0);
  world.live(Millis{20'000});
  CHECK(seen == sent);
  CHECK(test::metric(world[1], "events_queue_dropped_total") == 0);
  CHECK(test::metric(world[1], "event_lost_bytes_total") == 0);
}

TEST_CASE("frames for thousands of registrations do not keep the loop from its other work") {
  World world(2);
  constexpr std::size_t kAll = 6000;
  std::size_t seen = 0;
  const auto topic = [](std::size_t i) { return "a." + std::to_string(i); };
  for (std::size_t i = 0; i < kAll; ++i) {
    REQUIRE(world[1].add_registration({topic(i)}, [&](const Event&) { ++seen; }));
  }
  world.settle();
  for (std::size_t i = 0; i < kAll; ++i) {
    REQUIRE(world[0].try_publish(topic(i), {}, "x")->dropped == 0);
  }
  world.pump();
  const auto first = world.stations[1]->runnable.size();
  CHECK(first > 0);
  CHECK(first < kAll);  // the rest has to wait for the next turn
  world.live(Millis{50});
  CHECK(seen == kAll);
}

TEST_CASE("small events out of large frames do not outgrow the queue that keeps them") {
  World world(2);
  Seen seen;
  const auto id = world[1].add_registration({"rare"}, into(seen));
  REQUIRE(id);
  REQUIRE(world[1].add_registration({"often"}, [](const Event&) {}));
  world.settle();
  // Each frame carries one rare event: what it keeps alive is the whole frame.
  std::size_t sent = 0;
  for (; sent < 400; ++sent) {
    REQUIRE(world[0].try_publish("rare", {}, "r")->dropped == 0);
    publish(world, "often", kBlock, *id);
  }
  world.pass(Millis{100});
  world.pump();
  world[1].run(*id);
  world.settle();
  CHECK(test::metric(world[1], "events_queue_dropped_total") == sent - seen.size());
  CHECK(seen.size() <= limits::kRegistrationQueueBytes / kBlock.size() + 1);  // that waited for room
}

TEST_CASE("a node that publishes to its own full registration drops and counts") {
  World world(1);
  Seen seen;
  REQUIRE(world[0].add_registration({"a"}, into(seen)));
  std::size_t sent = 0;
  while (world[0].try_publish("a", {}, kBlock)->dropped == 0) REQUIRE(++sent < 1000);
  CHECK(sent <= limits::kRegistrationQueueBytes / kBlock.size());
  CHECK(sent >= limits::kRegistrationQueueBytes / (kBlock.size() + 1'000));
  std::optional<std::uint32_t> dropped;
  world[0].publish_async("a", {}, kBlock, kPatience,
                         [&](const Result<Published>& published) { dropped = published->dropped; });
  CHECK(!dropped);
  SECTION("in the end, if its callbacks stand still") {
    world.pass(Millis{520});
    REQUIRE(dropped);
    CHECK(*dropped == 1);
  }
  SECTION("but waits while they go on") {
    world.settle();
    REQUIRE(dropped);
    CHECK(*dropped == 0);
    CHECK(seen.size() == sent + 1);
  }
}

TEST_CASE("the loop is woken for an event that waits for room at its own node") {
  World world(1);
  REQUIRE(world[0].add_registration({"a"}, [](const Event&) {}));
  world.settle();
  while (world[0].try_publish("a", {}, kBlock)->dropped == 0) {
  }
  world.pump();
  REQUIRE(world[0].before_sleep());
  const auto wakes = world.stations[0]->wakes;
  bool done = false;
  world[0].publish_async("a", {}, kBlock, kPatience, [&](const auto&) { done = true; });
  CHECK(world.stations[0]->wakes == wakes + 1);
  CHECK_FALSE(done);
  world.settle();
  CHECK(done);
}

TEST_CASE("publishers wait for a slow registration no longer than it takes to see that") {
  World world(3);
  Seen quick;
  REQUIRE(world[1].add_registration({"a"}, into(quick)));
  REQUIRE(world[2].add_registration({"a"}, [&](const Event&) { world.advance(Millis{50}); }));
  world.settle();
  constexpr int kSeconds = 60, kInTurn = 5;  // so many come while the slow one is at one
  std::size_t sent = 0, dropped = 0;
  while (world.now() < kBegin + std::chrono::seconds(kSeconds)) {
    for (int i = 0; i < kInTurn; ++i) dropped += world[0].try_publish("a", {}, kBlock)->dropped;
    sent += kInTurn;
    world.pump();
    for (auto& station : world.stations) {
      for (const auto id : std::exchange(station->runnable, {})) station->plane->run(id);
    }
    world.pass(Millis{5});
  }
  CHECK(sent >= kSeconds * 18 * kInTurn * 9 / 10);
  CHECK(dropped == 0);  // half a second of it fits on the way
  CHECK(quick.size() == sent);
  CHECK(test::metric(world[2], "events_queue_dropped_total") > sent / 2);
}
