// Last values: publishers retain the last event of a topic, and who registers may ask for it.
#include <catch2/catch.hpp>

#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

void retain(World& world, std::size_t node, std::string_view topic, std::string_view payload,
            BytesView params = {}) {
  REQUIRE(world[node].publish(topic, params, payload, kNone, {{}, true}));
}

Wanted latest(std::string topic) {
  Wanted wanted{std::move(topic)};
  wanted.latest = true;
  return wanted;
}

Seen sorted(Seen seen) {
  std::sort(seen.begin(), seen.end());
  return seen;
}

}  // namespace

TEST_CASE("a registration gets the last event of each topic from each publisher, once") {
  World world(3);
  retain(world, 0, "room.a", "old");
  retain(world, 0, "room.a", "a0");
  retain(world, 0, "room.b", "b0");
  retain(world, 1, "room.a", "a1");
  retain(world, 2, "room.a", "a2");  // its own node's
  retain(world, 2, "hall", "elsewhere");
  REQUIRE(world[0].publish("room.c", {}, "not retained", kNone));
  Seen seen, plain;
  REQUIRE(world[2].add_registration(latest("room.*"), into(seen)));
  REQUIRE(world[2].add_registration({"room.*"}, into(plain)));
  world.settle();
  CHECK(sorted(seen) == Seen{"a0", "a1", "a2", "b0"});
  CHECK(plain.empty());

  Seen second;
  REQUIRE(world[2].add_registration(latest("room.b"), into(second)));
  world.settle();
  CHECK(second == Seen{"b0"});
  CHECK(seen.size() == 4);
  REQUIRE(world[0].publish("room.b", {}, "new", kNone));
  world.settle();
  CHECK(second == Seen{"b0", "new"});
  CHECK(plain == Seen{"new"});
}

TEST_CASE("an empty event takes the last one away") {
  World world(2);
  retain(world, 0, "a", "1");
  retain(world, 0, "b", "2");
  retain(world, 0, "a", {});
  Seen seen;
  REQUIRE(world[1].add_registration(latest(">"), into(seen)));
  world.settle();
  CHECK(seen == Seen{"2"});
}

TEST_CASE("a node that comes later gets the last events too") {
  World world(2);
  retain(world, 0, "a", "1");
  world.restart(1);
  Seen seen;
  REQUIRE(world[1].add_registration(latest("a"), into(seen)));
  world.settle();
  CHECK(seen == Seen{"1"});
}

TEST_CASE("newer events come after the last one, and what came already does not come again") {
  World world(2);
  Seen before, seen;
  REQUIRE(world[1].add_registration({"a"}, into(before)));
  world.settle();
  retain(world, 0, "a", "1");
  world.settle();
  REQUIRE(world[1].add_registration(latest("a"), into(seen)));
  // The publisher has not heard of it, but sends this for the sake of the other.
  SECTION("an event that is retained too") {
    retain(world, 0, "a", "2");
    world.settle();
    CHECK(seen == Seen{"2"});
  }
  SECTION("an event at another topic") {
    REQUIRE(world[0].publish("a.b", {}, "2", kNone));
    world.settle();
    CHECK(sorted(seen) == Seen{"1", "2"});
  }
  const auto count = seen.size();
  REQUIRE(world[0].publish("a", {}, "3", kNone));
  world.settle();
  CHECK(seen.size() == count + 1);
  CHECK(seen.back() == "3");
  CHECK(before == Seen{"1", "2", "3"});
}

TEST_CASE("a node that was only believed gone gets no retained event twice") {
  World world(2);
  retain(world, 0, "a", "1");
  Seen seen;
  REQUIRE(world[1].add_registration(latest(">"), into(seen)));
  world.settle();
  world.advance(std::chrono::hours{1});
  REQUIRE(world[0].publish("b", {}, "2", kNone));
  world.settle();
  world[0].remove_member(world.stations[1]->id);
  world.stations[1]->advertised = false;
  world.settle();
  CHECK(seen == Seen{"1", "2"});
  REQUIRE(world[0].publish("b", {}, "3", kNone)->destinations == 1);
}

TEST_CASE("the last events are evaluated like all others") {
  World world(2);
  const auto with = [](int n) { return encode(ParamSet{{"n", n}}).value(); };
  for (int n = 1; n <= 4; ++n) {
    for (const std::size_t node : {0U, 1U}) {
      retain(world, node, "t" + std::to_string(n), std::to_string(n), with(n));
    }
  }
  Seen large, small, first, sink, hidden;
  auto wanted = latest(">");
  wanted.where = "n > 2";
  REQUIRE(world[1].add_registration(wanted, into(large)));
  wanted.phase = false;
  REQUIRE(world[1].add_registration(wanted, into(small)));
  wanted = latest(">");
  wanted.count = 3;
  REQUIRE(world[1].add_registration(wanted, into(first)));
  // At the root, above those: a more specific registration takes the events.
  wanted = latest("*");
  REQUIRE(world[1].add_registration(wanted, into(hidden)));
  wanted.sink = true;
  REQUIRE(world[1].add_registration(wanted, into(sink)));
  world.settle();
  CHECK(sorted(large) == Seen{"3", "3", "4", "4"});
  CHECK(sorted(small) == Seen{"1", "1", "2", "2"});
  CHECK(first.size() == 3);
  CHECK(sink.size() == 8);
  CHECK(hidden.empty());

  wanted = latest("a");
  wanted.group = "g";
  CHECK(world[1].add_registration(wanted, into(first)).error().code == Code::kInvalid);
}

TEST_CASE("last events larger than a window arrive, before what is published then") {
  World world(2);
  const Bytes payload(3 << 20, 'x');
  Seen expected;
  for (int i = 0; i < 6; ++i) {
    expected.push_back(std::to_string(i) + payload);
    retain(world, 0, "t" + std::to_string(i), expected.back());
  }
  Seen seen;
  REQUIRE(world[1].add_registration(latest(">"), into(seen)));
  world.live(Millis{1'000});
  CHECK(seen == expected);
}

TEST_CASE("a large payload that is retained has one copy, however many registrations get it") {
  World world(1);
  retain(world, 0, "a", Bytes(limits::kChunkBytes + 1, 'x'));
  std::vector<const char*> places;
  for (int i = 0; i < 2; ++i) {
    REQUIRE(world[0].add_registration(
        latest("a"), [&](const Event& event) { places.push_back(event.payload.data()); }));
  }
  world.settle();
  REQUIRE(places.size() == 2);
  CHECK(places[0] == places[1]);
}

TEST_CASE("a node that stood still and moves again gets what is kept") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  retain(world, 0, "kept", "k");
  const Bytes block(60'000, 'x');
  while (world[0].try_publish("a", {}, block)->dropped == 0) {
  }
  std::uint32_t dropped = 0;
  world[0].publish_async("a", {}, block, kPatience,
                         [&](const auto& published) { dropped = published->dropped; });
  world.frozen = {1};
  world.pass(kLaneStall + Millis{100});
  world.pump();
  CHECK(dropped == 1);                                          // it stands still
  CHECK(world[0].try_publish("a", {}, "small")->dropped == 0);  // for that there is room
  world.frozen.clear();
  world.live(Millis{500});

  Seen latest_seen;
  REQUIRE(world[1].add_registration(latest("kept"), into(latest_seen)));
  world.settle();
  CHECK(latest_seen == Seen{"k"});
}
