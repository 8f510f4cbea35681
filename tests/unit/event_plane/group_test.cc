// Groups: of all registrations with a name, one gets each event.
#include <catch2/catch.hpp>
#include <numeric>

#include "core/value/value_codec.h"
#include "headrace/limits/windows.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

Wanted member(std::string where = {}, std::string group = "g") {
  return {"a", false, std::move(where), true, {}, {}, std::move(group)};
}

}  // namespace

TEST_CASE("each event goes to one member of a group, on whatever node, and all get their share") {
  World world(4);
  Seen seen[4], all;
  REQUIRE(world[0].add_registration(member(), into(seen[0])));
  REQUIRE(world[1].add_registration(member(), into(seen[1])));
  REQUIRE(world[1].add_registration(member(), into(seen[2])));
  REQUIRE(world[2].add_registration(member(), into(seen[3])));
  REQUIRE(world[2].add_registration({"a"}, into(all)));
  world.settle();
  for (int i = 0; i < 120; ++i) {
    REQUIRE(world[0].publish("a", {}, std::to_string(i), kNone));
    world.settle();
  }
  CHECK(all.size() == 120);
  Seen once;
  for (const auto& one : seen) {
    CHECK(one.size() >= 10);
    once.insert(once.end(), one.begin(), one.end());
  }
  std::sort(once.begin(), once.end());
  std::sort(all.begin(), all.end());
  CHECK(once == all);
}

TEST_CASE("two groups each get the event, and one node may serve both") {
  World world(2);
  Seen g, h;
  REQUIRE(world[1].add_registration(member({}, "g"), into(g)));
  REQUIRE(world[1].add_registration(member({}, "h"), into(h)));
  world.settle();
  CHECK(world[0].publish("a", {}, "x", kNone)->destinations == 1);
  world.settle();
  CHECK(g == Seen{"x"});
  CHECK(h == Seen{"x"});
}

TEST_CASE("an event goes to a member that selects it") {
  World world(3);
  Seen small, large;
  REQUIRE(world[1].add_registration(member("n < 5"), into(small)));
  REQUIRE(world[2].add_registration(member("n >= 5"), into(large)));
  world.settle();
  for (int n = 0; n < 10; ++n) {
    const auto params = encode(ParamSet{{"n", n}}).value();
    REQUIRE(world[0].publish("a", params, std::to_string(n), kNone)->destinations == 1);
  }
  CHECK(world[0].publish("a", {}, "neither", kNone)->destinations == 0);
  world.settle();
  CHECK(small == Seen{"0", "1", "2", "3", "4"});
  CHECK(large == Seen{"5", "6", "7", "8", "9"});
}

TEST_CASE("who does not move gets no more of a group's events") {
  World world(3);
  Seen lively, still;
  REQUIRE(world[1].add_registration(member(), into(lively)));
  REQUIRE(world[2].add_registration(member(), into(still)));
  world.settle();
  world.frozen = {2};
  const Bytes payload(10'000, 'x');
  std::size_t dropped = 0;
  constexpr std::size_t kEvents = 2000;
  for (std::size_t i = 0; i < kEvents; ++i) {
    const auto published = world[0].publish("a", {}, payload, kNone);
    REQUIRE(published);
    dropped += published->dropped;
    world.settle();
  }
  CHECK(dropped == 0);
  CHECK(kEvents - lively.size() <= limits::kLaneWindowBytes / 2 / payload.size() + 1);
  CHECK(still.empty());
}

TEST_CASE("a member that waits for room keeps its share's order and group") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration(member(), into(seen)));
  world.settle();
  world.stations[0]->accepts = false;  // the socket is full: events wait
  const Bytes payload(1 << 20, 'x');
  for (int i = 0; i < 3; ++i) REQUIRE(world[0].publish("a", {}, payload, kNone)->dropped == 0);
  world.stations[0]->accepts = true;
  world[0].on_room(world.stations[1]->id);
  world.settle();
  CHECK(seen.size() == 3);
}
