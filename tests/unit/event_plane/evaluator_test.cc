// What a registration acts on: selectors, at the publisher and at home, phase, intervals, counts,
// the program's own code.
#include <catch2/catch.hpp>
#include <stdexcept>

#include "core/value/value_codec.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

Bytes with(std::int64_t n) { return encode(ParamSet{{"n", n}}).value(); }

Published publish(World& world, std::int64_t n, std::string_view topic = "a") {
  return world[0].publish(topic, with(n), std::to_string(n), kNone).value();
}

}  // namespace

TEST_CASE("what no selector wants crosses no network, and counts as delivered all the same") {
  World world(3);
  Seen large, rest;
  REQUIRE(world[1].add_registration({"a.b", false, "n > 10"}, into(large)));
  REQUIRE(world[2].add_registration({"a"}, into(rest)));
  world.settle();
  std::size_t frames = 0;
  world.lose = [&](auto, auto&) { return ++frames == 0; };
  CHECK(publish(world, 3, "a.b").destinations == 0);
  world.settle();
  CHECK(frames == 0);
  CHECK(publish(world, 11, "a.b").destinations == 1);
  world.settle();
  CHECK(frames > 0);
  CHECK(large == Seen{"11"});
  CHECK(rest.empty());
}

TEST_CASE("headers reach callbacks and selectors, at home and away, through groups too") {
  World world(2);
  std::vector<Headers> seen;
  const auto take = [&](const Event& event) { seen.push_back(event.headers); };
  REQUIRE(world[0].add_registration({"a", false, "$header.kind = 'x'"}, take));
  REQUIRE(world[1].add_registration({"a", false, "$header.kind = 'x'"}, take));
  REQUIRE(world[1].add_registration({"a", false, "$header.kind = 'x'", true, {}, {}, "g"}, take));
  REQUIRE(world[1].add_registration({"plain"}, take));
  world.settle();
  const Headers headers{{"kind", "x"}, {"trace", "t1"}};
  const auto encoded = encode_headers(headers).value();
  CHECK(world[0].publish("a", {}, {}, kNone)->destinations == 0);
  CHECK(world[0].publish("a", {}, {}, kNone, {encoded})->destinations == 2);
  CHECK(world[0].publish("plain", {}, {}, kNone, {encoded})->destinations == 1);
  CHECK(world[0].publish("plain", {}, {}, kNone)->destinations == 1);
  world.settle();
  CHECK(seen == std::vector<Headers>{headers, headers, headers, headers, {}});
}

TEST_CASE("one frame serves all registrations of a node, and each takes what it selects") {
  World world(2);
  Seen even, small, other;
  REQUIRE(world[1].add_registration({"a", false, "n IN ('x') OR n = 2 OR n = 4"}, into(even)));
  REQUIRE(world[1].add_registration({"a", false, "n < 3"}, into(small)));
  REQUIRE(world[1].add_registration({"a", false, "n < 3", false}, into(other)));
  world.settle();
  for (int n = 1; n <= 4; ++n) CHECK(publish(world, n).destinations == 1);
  world.settle();
  CHECK(even == Seen{"2", "4"});
  CHECK(small == Seen{"1", "2"});
  CHECK(other == Seen{"3", "4"});
}

TEST_CASE("a selector sees who published, and when, and the size") {
  World world(2);
  Seen seen;
  const auto publisher = world.stations[0]->id.hex();
  REQUIRE(world[1].add_registration(
      {"a", false, "$node = '" + publisher + "' AND $size = 2 AND $topic = 'a' AND $time > 0"},
      into(seen)));
  REQUIRE(world[0].add_registration({"a", false, "$node = '" + publisher + "'"}, into(seen)));
  world.settle();
  publish(world, 7);
  publish(world, 77);
  REQUIRE(world[1].publish("a", {}, "88", kNone)->destinations == 0);
  world.settle();
  std::sort(seen.begin(), seen.end());
  CHECK(seen == Seen{"7", "77", "77"});
}

TEST_CASE("a selector that is none is refused with its column, and nothing stands afterwards") {
  World world(1);
  Seen seen;
  const auto bad = world[0].add_registration({"a", false, "n >"}, into(seen));
  REQUIRE_FALSE(bad);
  CHECK(bad.error().code == Code::kInvalid);
  CHECK(bad.error().message.find("column 4") != std::string::npos);
  CHECK(world[0].match_count("a") == 0);
}

TEST_CASE("an interval lets one event through and keeps quiet until it has passed") {
  World world(2);
  Seen sampled, between;
  REQUIRE(world[1].add_registration({"a", false, "n > 0", true, Millis{100}}, into(sampled)));
  REQUIRE(world[1].add_registration({"a", false, {}, false, Millis{100}}, into(between)));
  world.settle();
  for (const int n : {0, 1, 2, 3}) publish(world, n);
  world.settle();
  CHECK(sampled == Seen{"1"});
  CHECK(between == Seen{"1", "2", "3"});
  world.live(Millis{90});
  publish(world, 4);
  world.settle();
  CHECK(sampled == Seen{"1"});
  world.live(Millis{10});
  publish(world, 5);
  world.settle();
  CHECK(sampled == Seen{"1", "5"});
  CHECK(between == Seen{"1", "2", "3", "4"});
}

TEST_CASE("a count limits evaluations, whatever they say, and then others hear the event") {
  World world(2);
  Seen counted, above;
  const auto id = world[1].add_registration({"a.b", false, "n = 2", true, {}, 3}, into(counted));
  REQUIRE(world[0].add_registration({"a"}, into(above)));
  world.settle();
  CHECK(world[1].registrations().at(0).left == 3);
  for (int n = 1; n <= 3; ++n) {
    publish(world, n, "a.b");
    world.settle();
  }
  CHECK(counted == Seen{"2"});
  CHECK(above.empty());
  CHECK(world[1].registrations().empty());
  CHECK_FALSE(world[1].remove_registration(*id));
  publish(world, 4, "a.b");
  world.settle();
  CHECK(above == Seen{"4"});
}

TEST_CASE("events in hand when the count runs out are still delivered") {
  World world(1);
  Seen seen;
  const auto id = world[0].add_registration({"a", false, {}, true, {}, 2}, into(seen));
  for (int n = 1; n <= 3; ++n) publish(world, n);
  CHECK(seen.empty());
  CHECK(world[0].match_count("a") == 0);
  world.settle();
  CHECK(seen == Seen{"1", "2"});
  CHECK_FALSE(world[0].remove_registration(*id));
}

TEST_CASE("a registration whose count ran out can be removed before its last callbacks") {
  World world(1);
  Seen seen;
  const auto id = world[0].add_registration({"a", false, {}, true, {}, 1}, into(seen));
  publish(world, 1);
  CHECK(world[0].remove_registration(*id));
  CHECK_FALSE(world[0].remove_registration(*id));
  world.settle();
  CHECK(seen.empty());
  CHECK(world[0].idle());
}

TEST_CASE("the program's own code decides last, and the callback runs if the answer is the phase") {
  World world(2);
  Seen yes, no;
  const auto odd = [](const Event& event) { return event.params.get<int>("n").value() % 2 == 1; };
  REQUIRE(world[1].add_registration({"a", false, "n < 4"}, into(yes), odd));
  REQUIRE(world[1].add_registration({"a", false, {}, false}, into(no), odd));
  world.settle();
  for (int n = 1; n <= 5; ++n) publish(world, n);
  world.settle();
  CHECK(yes == Seen{"1", "3"});
  CHECK(no == Seen{"2", "4"});
  const auto rows = world[1].registrations();
  CHECK(rows.at(0).acted == 2);
  CHECK(rows.at(1).offered == 5);
  CHECK(rows.at(1).acted == 2);
}

TEST_CASE("code that fails runs no callback whatever the phase, and is counted") {
  World world(1);
  Seen seen, sibling;
  const auto broken = [](const Event&) -> bool { throw std::runtime_error("broken"); };
  REQUIRE(world[0].add_registration({"a"}, into(seen), broken));
  REQUIRE(world[0].add_registration({"a", false, {}, false}, into(seen), broken));
  REQUIRE(world[0].add_registration({"a"}, into(sibling)));
  publish(world, 1);
  world.settle();
  CHECK(seen.empty());
  CHECK(sibling == Seen{"1"});
  CHECK(world[0].registrations().at(0).failed == 1);
  CHECK(test::metric(world[0], "event_callbacks_failed_total") == 2);
}

TEST_CASE("what contradicts itself is refused") {
  World world(1);
  Seen seen;
  const auto odd = [](const Event&) { return true; };
  const auto code = [&](const Wanted& wanted, EventPlane::Evaluate evaluate = {}) {
    const auto added = world[0].add_registration(wanted, into(seen), std::move(evaluate));
    return added ? Code{} : added.error().code;
  };
  CHECK(code({"a", false, "n = 1", false}, odd) == Code::kInvalid);
  CHECK(code({"a", false, {}, true, Micros{-1}}) == Code::kInvalid);
  CHECK(code({"a", false, {}, true, Micros::max()}) == Code::kInvalid);
  CHECK(code({"a", false, {}, true, Millis{5}, 0, "g"}) == Code::kInvalid);
  CHECK(code({"a", false, {}, true, {}, 5, "g"}) == Code::kInvalid);
  CHECK(code({"a", false, {}, true, {}, {}, "g"}, odd) == Code::kInvalid);
  CHECK(code({"a", false, {}, true, {}, {}, "no name"}) == Code::kInvalid);
  CHECK(code({"$sys.member.>", false, {}, true, {}, {}, "g"}) == Code::kInvalid);
  CHECK(world[0].match_count("a") == 0);
}
