// A node tells its own program who loses events for want of room, at $sys.slow.
#include <catch2/catch.hpp>

#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

const Bytes kBlock(60'000, 'x');

// What is said at one topic: "dropped" as a number, and minus that when it moves again.
struct Told {
  EventPlane::Callback callback() {
    return [this](const Event& event) {
      topic = event.topic;
      params = event.params;
      const auto dropped = params.get<std::int64_t>("dropped").value();
      numbers.push_back(params.get<bool>("slow").value() ? dropped : -dropped);
    };
  }
  std::string topic;
  ParamSet params;
  std::vector<std::int64_t> numbers;
};

}  // namespace

TEST_CASE("drops for a node that stands still are told at both ends, and that it moves again") {
  World world(2);
  Told here, there;
  REQUIRE(world[0].add_registration({"$sys.slow"}, here.callback()));
  REQUIRE(world[1].add_registration({"$sys.slow"}, there.callback()));
  REQUIRE(world[1].add_registration({"a"}, [](const Event&) {}));
  world.settle();
  world.frozen = {1};
  std::int64_t dropped = 0;
  for (int i = 0; i < 100; ++i) dropped += world[0].try_publish("a", {}, kBlock)->dropped;
  REQUIRE(dropped > 0);
  world.live(Millis{100});
  CHECK(here.numbers == std::vector{dropped});
  CHECK(here.topic == "$sys.slow.node");
  CHECK(here.params.get<std::string>("node") == world.stations[1]->id.hex());
  dropped += world[0].try_publish("a", {}, kBlock)->dropped;
  world.live(Millis{500});
  CHECK(here.numbers.size() == 1);  // at most once a second
  world.live(Millis{600});
  REQUIRE(here.numbers.size() == 2);
  CHECK(here.numbers.back() == dropped);
  CHECK(there.numbers.empty());

  world.frozen.clear();
  world.live(Millis{3'000});
  REQUIRE(here.numbers.size() == 3);
  CHECK(here.numbers.back() == -dropped);
  REQUIRE_FALSE(there.numbers.empty());
  CHECK(there.topic == "$sys.slow.self");
  CHECK(there.params.get<std::string>("node") == world.stations[0]->id.hex());
  CHECK(there.numbers.back() == -dropped);
  CHECK(test::metric(world[1], "events_missed_total") == static_cast<std::uint64_t>(dropped));
}

TEST_CASE("a registration that loses events is told of by its id and topic") {
  World world(1);
  Told told;
  REQUIRE(world[0].add_registration({"$sys.slow.registration"}, told.callback()));
  Wanted few{"a.*"};
  few.overflow = Overflow::kDropOldest;
  few.queue = 2;
  const auto id = world[0].add_registration(few, [](const Event&) {});
  REQUIRE(id);
  for (int i = 0; i < 5; ++i) REQUIRE(world[0].try_publish("a.b", {}, {})->dropped == 0);
  world.settle();
  CHECK(told.numbers == std::vector<std::int64_t>{3});
  CHECK(told.params.get<std::int64_t>("registration") == static_cast<std::int64_t>(*id));
  CHECK(told.params.get<std::string>("topic") == "a.*");
  world.live(Millis{1'100});
  CHECK(told.numbers == std::vector<std::int64_t>{3, -3});
  world.live(Millis{3'000});
  CHECK(told.numbers.size() == 2);
}

TEST_CASE("what is dropped for want of room at this node's own registrations is told of itself") {
  World world(1);
  Told told;
  REQUIRE(world[0].add_registration({"$sys.slow.node"}, told.callback()));
  Wanted few{"a"};
  few.queue = 1;
  REQUIRE(world[0].add_registration(few, [](const Event&) {}));
  REQUIRE(world[0].try_publish("a", {}, {})->dropped == 0);
  REQUIRE(world[0].publish("a", {}, {}, Millis{1})->dropped == 1);  // it waited for that
  world.settle();
  CHECK(told.numbers == std::vector<std::int64_t>{1});
  CHECK(told.params.get<std::string>("node") == world.stations[0]->id.hex());
}
