// Payloads that cross in pieces.
#include <catch2/catch.hpp>
#include <optional>

#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

constexpr std::size_t kPiece = limits::kChunkBytes;
const Bytes kLargest(limits::kEventPayloadBytes, 'L');

// Topics in the order of arrival.
EventPlane::Callback topics_into(Seen& seen) {
  return [&seen](const Event& event) { seen.emplace_back(event.topic); };
}

std::uint32_t dropped(const Result<Published>& published) {
  REQUIRE(published);
  return published->dropped;
}

}  // namespace

TEST_CASE("events of other topics pass a large payload, those of its own follow it") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"*"}, topics_into(seen)));
  world.settle();
  CHECK(dropped(world[0].publish("large", {}, kLargest, kNone)) == 0);
  CHECK(dropped(world[0].publish("other", {}, "small", kNone)) == 0);
  CHECK(dropped(world[0].publish("large", {}, "small", kNone)) == 0);
  CHECK(dropped(world[0].publish("middle", {}, kLargest.substr(0, 3 * kPiece), kNone)) == 0);
  CHECK(dropped(world[0].publish("other", {}, "small", kNone)) == 0);
  world.settle();
  CHECK(seen == Seen{"other", "other", "middle", "large", "large"});
  CHECK(test::metric(world[0], "event_backlog_bytes") == 0);
}

TEST_CASE("a small event waits behind a few pieces, not behind a payload") {
  World world(2);
  REQUIRE(world[1].add_registration({"*"}, [](const Event&) {}));
  world.settle();
  std::size_t frames = 0, bytes = 0, published_at = 0, arrived_at = 0;
  const std::size_t frames_before = GENERATE(10U, 50U);  // The link counts as fast after 32 pieces.
  world.lose = [&](std::size_t to, const Bytes& frame) {
    if (to != 1) return false;
    if (arrived_at == 0 && test::metric(world[1], "events_received_total") > 0) arrived_at = bytes;
    bytes += frame.size();
    if (++frames == frames_before) {
      published_at = bytes;
      CHECK(dropped(world[0].try_publish("small", {}, "small")) == 0);
    }
    return false;
  };
  REQUIRE(world[0].publish("large", {}, kLargest, kNone));
  world.settle();
  CHECK(bytes > kLargest.size());
  REQUIRE(arrived_at > 0);
  CHECK(arrived_at - published_at <= limits::kPiecesUnderWay * kPiece + 1000);
}

TEST_CASE("a publisher that is ahead of a fast link pauses and loses nothing, even if the link stops") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"*"}, topics_into(seen)));
  world.settle();
  const auto payload = BytesView(kLargest).substr(0, 4 * kPiece);
  // Nothing moves during a round. The first round shows that the link is fast.
  for (int round = 0; round < 2; ++round) {
    const auto blocked_before = times_blocked();
    for (int i = 0; i < 12; ++i) CHECK(dropped(world[0].publish("a", {}, payload, kPatience)) == 0);
    if (round == 1) CHECK(times_blocked() - blocked_before >= 4);
    world.settle();
  }
  CHECK(seen.size() == 24);
  CHECK(test::metric(world[0], "event_backlog_bytes") == 0);
}

TEST_CASE("what waits of a topic when a large payload joins it stays ahead of that") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"*"}, topics_into(seen)));
  world.settle();
  while (dropped(world[0].try_publish("fill", {}, kLargest.substr(0, 60'000))) == 0) {}
  int answers = 0;
  const auto count = [&](const Result<Published>& published) {
    answers += dropped(published) == 0;
  };
  std::vector<std::uint64_t> numbers;
  REQUIRE(world[1].add_registration({"a"}, [&](const Event& event) {
    numbers.push_back(event.payload.size());
  }));
  world[0].set_member(world.stations[1]->id, 1, world.stations[1]->advert);
  for (const std::size_t size : {100'000, 1'000'000, 10}) {
    world[0].publish_async("a", {}, kLargest.substr(0, size), kPatience, count);
  }
  world.settle();
  CHECK(answers == 3);
  CHECK(numbers == std::vector<std::uint64_t>{100'000, 1'000'000, 10});
}

TEST_CASE("destinations share the memory of a payload, and it is bounded") {
  World world(5);
  std::vector<Seen> seen(5);
  for (std::size_t i = 1; i < 5; ++i) {
    REQUIRE(world[i].add_registration({"*"}, topics_into(seen[i])));
  }
  world.settle();
  world.stations[0]->accepts = false;
  CHECK(dropped(world[0].try_publish("a", {}, kLargest)) == 0);
  CHECK(test::metric(world[0], "event_backlog_bytes") < limits::kEventPayloadBytes + 1000);
  CHECK(dropped(world[0].try_publish("b", {}, kLargest)) == 0);
  CHECK(dropped(world[0].try_publish("c", {}, kLargest)) == 4);
  CHECK(dropped(world[0].try_publish("b", {}, "small")) == 0);
  CHECK(test::metric(world[0], "event_backlog_bytes") <= limits::kLaneBacklogBytes);
  std::optional<Result<Published>> answer;
  world[0].publish_async("c", {}, kLargest, kPatience,
                         [&](Result<Published> published) { answer = std::move(published); });
  CHECK_FALSE(answer);
  world.stations[0]->accepts = true;
  for (std::size_t i = 1; i < 5; ++i) world[0].on_room(world.stations[i]->id);
  world.settle();
  REQUIRE(answer);
  CHECK(dropped(*answer) == 0);
  for (std::size_t i = 1; i < 5; ++i) {
    std::sort(seen[i].begin(), seen[i].end());
    CHECK(seen[i] == Seen{"a", "b", "b", "c"});
  }
  CHECK(test::metric(world[0], "event_backlog_bytes") == 0);
}

TEST_CASE("what nodes that do not move hold back makes room for others") {
  World world(5);
  Seen seen;
  for (const std::size_t i : {1, 2}) {
    const auto topic = std::string("stalled") + std::to_string(i);
    REQUIRE(world[i].add_registration({topic}, [](const Event&) {}));
  }
  REQUIRE(world[3].add_registration({"live"}, into(seen)));
  world.settle();
  world.frozen = {1, 2};
  for (const auto* topic : {"stalled1", "stalled1", "stalled2", "stalled2"}) {
    CHECK(dropped(world[0].try_publish(topic, {}, kLargest)) == 0);
  }
  CHECK(dropped(world[0].try_publish("live", {}, kLargest)) == 1);  // they may move yet
  world.live(kLaneStall + Millis{100});
  CHECK(dropped(world[0].try_publish("live", {}, kLargest)) == 0);
  world.settle();
  CHECK(seen.size() == 1);
  CHECK(test::metric(world[0], "event_backlog_bytes") > 0);  // of the other: nobody needs it
  world.live(Millis{6'000});
  CHECK(test::metric(world[0], "event_backlog_bytes") == 0);
  CHECK(test::metric(world[0], "events_send_dropped_total") == 5);
}

TEST_CASE("a payload outlasts a link that is slow, or refuses frames for a while") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  int pieces = 0;
  world.lose = [&](auto, const Bytes& frame) {
    if (frame.size() > kPiece && ++pieces % 3 == 0) world.stations[0]->accepts = false;
    return false;
  };
  CHECK(dropped(world[0].publish("a", {}, kLargest.substr(0, 20 * kPiece), kNone)) == 0);
  for (int i = 0; i < 20; ++i) {
    world.live(Millis{500});
    world.stations[0]->accepts = true;
    world[0].on_room(world.stations[1]->id);
  }
  REQUIRE(seen.size() == 1);
  CHECK((seen[0] == kLargest.substr(0, 20 * kPiece)));
}

TEST_CASE("both ends keep half a payload for as long as the connection advances") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  auto& sender = *world.stations[0];
  int frames = 0;
  world.lose = [&](auto, auto&) {
    if (++frames == 5) sender.accepts = false;
    return false;
  };
  const bool advances = GENERATE(false, true);
  if (advances) sender.sending_to = {world.stations[1]->id};
  REQUIRE(world[0].publish("a", {}, kLargest.substr(0, 40 * kPiece), kNone));
  world.live(Millis{25'000});
  CHECK(world[0].unconfirmed_nodes() == 1);
  sender.accepts = true;
  world[0].on_room(world.stations[1]->id);
  world.live(Millis{21'000});
  CHECK(world[0].unconfirmed_nodes() == 0);
  CHECK(seen.size() == (advances ? 1 : 0));
  CHECK(test::metric(world[1], "event_payloads_lost_total") == (advances ? 0 : 1));
}

TEST_CASE("a lost piece loses its event and no other, and is counted") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"*"}, topics_into(seen)));
  world.settle();
  int frames = 0;
  world.lose = [&](auto, auto&) { return frames++ == 0; };
  for (const auto* topic : {"a", "b", "c"}) {
    REQUIRE(world[0].publish(topic, {}, kLargest.substr(0, 5 * kPiece), kNone));
  }
  world.settle();
  CHECK(seen == Seen{"b", "c"});
  CHECK(test::metric(world[1], "event_payloads_lost_total") == 1);
}

TEST_CASE("half a payload is dropped when its sender stalls, vanishes or starts anew") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  int frames = 0;
  world.lose = [&](auto, auto&) {
    if (++frames == 5) world.stations[0]->accepts = false;
    return false;
  };
  REQUIRE(world[0].publish("a", {}, kLargest, kNone));
  world.pump();
  CHECK(test::metric(world[1], "event_payloads_lost_total") == 0);
  SECTION("stalls or vanishes") {
    world.frozen = {0};
    if (GENERATE(false, true)) world[1].remove_member(world.stations[0]->id);
    world.live(Millis{21'000});
  }
  SECTION("starts anew") {
    world.restart(0);
    world.settle();
    CHECK(dropped(world[0].publish("a", {}, "new", kNone)) == 0);
    world.settle();
    CHECK(seen == Seen{"new"});
  }
  CHECK(test::metric(world[1], "event_payloads_lost_total") == 1);
}

TEST_CASE("a destination that starts anew gets no half of what was meant for its old life") {
  World world(2);
  REQUIRE(world[1].add_registration({"a"}, [](const Event&) {}));
  world.settle();
  int frames = 0;
  world.lose = [&](auto, auto&) {
    if (++frames == 5) world.stations[0]->accepts = false;
    return false;
  };
  REQUIRE(world[0].publish("a", {}, kLargest, kNone));
  world.pump();
  world.stations[0]->accepts = true;
  world.restart(1);
  CHECK(test::metric(world[0], "events_send_dropped_total") == 1);
  CHECK(test::metric(world[0], "event_backlog_bytes") == 0);
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  REQUIRE(world[0].publish("a", {}, "new", kNone));
  world.settle();
  CHECK(seen == Seen{"new"});
  CHECK(test::metric(world[1], "event_payloads_lost_total") == 0);
}

TEST_CASE("a payload comes whole where the destination believes its sender dead for a moment") {
  World world(2);
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  int frames = 0;
  world.lose = [&](auto, auto&) {
    if (++frames == 5) world[1].remove_member(world.stations[0]->id);
    return false;
  };
  const auto payload = kLargest.substr(0, 40 * kPiece);
  REQUIRE(world[0].publish("a", {}, payload, kNone));
  world.live(Millis{2'000});
  REQUIRE(seen.size() == 1);
  CHECK((seen[0] == payload));
}
