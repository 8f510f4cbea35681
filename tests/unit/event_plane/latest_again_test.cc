// A registration with `latest` ends with the current retained events, whatever it has missed.
#include <catch2/catch.hpp>
#include <map>

#include "core/base/random.h"
#include "headrace/limits/events.h"
#include "tests/unit/event_plane/world.h"

namespace headrace::runtime {
namespace {

using Values = std::map<std::string, int>;

// A registration that checks that the values of each topic only grow.
struct Display {
  Display(EventPlane& plane, Overflow overflow = Overflow::kDropNewest,
          std::optional<std::uint64_t> queue = {}) {
    Wanted wanted{"state"};
    wanted.latest = true;
    wanted.overflow = overflow;
    wanted.queue = queue;
    REQUIRE(plane.add_registration(wanted, [this](const Event& event) {
      const int value = std::stoi(std::string(event.payload.substr(0, 9)));
      is_in_order = std::exchange(values[std::string(event.topic)], value) < value && is_in_order;
    }));
  }

  Values values;
  bool is_in_order = true;
};

struct Sensors {
  void set(std::uint64_t sensor, std::size_t bytes = 0) {
    const auto topic = "state." + std::to_string(sensor);
    values[topic] = ++last;
    REQUIRE(
        plane.try_publish(topic, {}, std::to_string(last) + Bytes(bytes, ' '), {.retain = true}));
  }

  EventPlane& plane;
  Values values{};
  int last = 0;
};

}  // namespace

TEST_CASE("a late joiner gets more retained events than its buffer holds, and drops none") {
  World world(2);
  Sensors sensors{world[GENERATE(0U, 1U)]};
  for (std::uint64_t n = 0; n < 3'000; ++n) sensors.set(n, n % 1'000 == 0 ? 9'000'000 : 4'000);
  const Display display(world[1]);
  for (int i = 0; i < 100; ++i) {  // No callback runs.
    world.pump();
    world.pass(Millis{20});
  }
  world.live(Millis{100});
  CHECK(display.values == sensors.values);
  CHECK(display.is_in_order);
  CHECK(world[1].registrations().front().dropped == 0);
}

TEST_CASE("a retained event is sent again after each kind of loss") {
  World world(2);
  Sensors sensors{world[0]};
  const Display display(world[1]);
  sensors.set(0);
  world.settle();
  SECTION("a lost frame") {
    world.lose = [](auto, auto&) { return true; };
    sensors.set(1);
    world.settle();
    world.lose = [](auto, auto&) { return false; };
  }
  SECTION("a subscriber that was taken for dead") {
    world[0].remove_member(world.stations[1]->id);
    sensors.set(1);
    world.stations[1]->advertised = false;
  }
  SECTION("a full window") {
    while (world[0].try_publish("state.other", {}, "1")->dropped == 0) sensors.set(2, 1'000);
    sensors.set(1, 1'000);
  }
  world.live(Millis{3'000});
  CHECK(display.values.at("state.1") == sensors.values.at("state.1"));
  CHECK(display.values.at("state.0") == 1);
}

TEST_CASE("a registration that handles nothing is sent its missed events only once") {
  World world(2);
  Sensors sensors{world[0]};
  const Display display(world[1], Overflow::kDropNewest, 1);
  world.settle();
  const auto run_network = [&] {
    for (int i = 0; i < 500; ++i) {
      sensors.set(0);
      world.pump();
      world.pass(Millis{20});
    }
    return world[1].registrations().front().offered;
  };
  const auto before = run_network();
  CHECK(run_network() - before == 500);
  world.live(Millis{3'000});
  CHECK(display.values == sensors.values);
}

TEST_CASE("new events do not evict the retained events that wait for a late joiner") {
  World world(2);
  Sensors sensors{world[0]};
  for (std::uint64_t n = 0; n < 100; ++n) sensors.set(n);
  const Display display(world[1], GENERATE(Overflow::kDropOldest, Overflow::kKeepLatest), 1);
  for (std::uint64_t n = 0; n < 20; ++n) {  // No callback runs.
    if (n >= 10) sensors.set(100 + n);
    world.pump();
    world.pass(Millis{20});
  }
  world.run();
  CHECK(display.values.size() == 101);
}

TEST_CASE("an eviction does not let an older event of its topic arrive again") {
  World world(2);
  Sensors sensors{world[0]};
  const Display display(world[1], Overflow::kDropOldest, 1);
  sensors.set(0);
  world.settle();
  REQUIRE(world[0].try_publish("state.0", {}, "50"));
  world.settle();
  REQUIRE(world[0].try_publish("state.0", {}, "51"));
  sensors.set(1);
  world.settle();
  world.lose = [](auto, auto&) { return true; };
  sensors.set(2);
  world.settle();
  world.lose = [](auto, auto&) { return false; };
  world.live(Millis{3'000});
  CHECK(display.values.contains("state.2"));
  CHECK(display.is_in_order);
}

TEST_CASE("retained values converge after losses, pauses and false deaths") {
  const auto seed = GENERATE(range(1U, 31U));
  INFO(seed);
  Random random(seed);
  World world(2);
  Sensors sensors{world[0]};
  std::deque<Display> displays;
  for (int step = 0; step < 150; ++step) {
    if (step % 40 == 0) {
      const auto overflow = static_cast<Overflow>(random.below(3));
      displays.emplace_back(world[random.below(4) > 0 ? 1 : 0], overflow,
                            random.chance(0.5) ? std::optional(1 + random.below(5)) : std::nullopt);
    }
    for (auto left = random.below(6); left > 0; --left)
      sensors.set(random.below(30), random.chance(0.05) ? 600'000 : random.below(50'000));
    if (random.chance(0.1)) world.frozen.assign(random.below(2), 1);
    if (random.chance(0.03)) world[0].remove_member(world.stations[1]->id);
    if (random.chance(0.1)) world.stations[1]->advertised = false;
    world.lose = [&](auto, auto&) { return random.chance(0.1); };
    world.pump();
    if (random.chance(0.3)) world.run();
    world.pass(Millis{random.below(200)});
  }
  world.frozen.clear();
  world.lose = [](auto, auto&) { return false; };
  world.stations[1]->advertised = false;
  world.live(Millis{15'000});
  for (const Display& display : displays) {
    CHECK(display.values == sensors.values);
    CHECK(display.is_in_order);
  }
}

}  // namespace headrace::runtime
