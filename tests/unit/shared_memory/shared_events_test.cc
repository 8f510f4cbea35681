// Event planes whose payloads travel through shared memory.
#include <sys/resource.h>

#include <catch2/catch.hpp>
#include <cstring>

#include "core/base/random.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"
#include "tests/unit/event_plane/world.h"

namespace headrace::runtime {
namespace {

constexpr std::size_t kSmallest = limits::kSharedPayloadBytes;

// The first `sharing` nodes use shared memory. All but node 0 subscribe to every topic.
struct SharingWorld : World {
  explicit SharingWorld(std::size_t nodes = 2, std::size_t sharing = 2)
      : World(nodes, false, sharing), views(nodes) {
    for (std::size_t i = 1; i < nodes; ++i) subscribe(i);
    make_offer();
  }

  void subscribe(std::size_t i) {
    REQUIRE((*this)[i].add_registration({"*"}, [this, i](const Event& event) {
      views[i].push_back(event.view());
      if (event.is_request()) CHECK(event.reply({}, event.payload));
    }));
    settle();
  }
  void make_offer() {
    CHECK(publish(Bytes(kSmallest, 'o')) == 0);
    settle();
    for (auto& seen : views) seen.clear();
  }
  // Returns the number of nodes that drop the event.
  std::uint32_t publish(BytesView payload, const EventOptions& options = {}) {
    return (*this)[0].publish("a", {}, payload, kNone, options).value().dropped;
  }
  bool received(std::size_t i, const Seen& payloads) const {
    return std::ranges::equal(views[i], payloads, {}, &PayloadView::bytes);
  }
  std::uint64_t metric(std::size_t i, const std::string& name) {
    return test::metric((*this)[i], name);
  }

  std::vector<std::vector<PayloadView>> views;
};

TEST_CASE("payloads from the threshold to the limit are shared, and other nodes get them too") {
  SharingWorld world(4, 3);
  const Seen payloads{Bytes(kSmallest - 1, 'a'), Bytes(kSmallest, 'b'),
                      Bytes(limits::kEventPayloadBytes, 'c'), "d",
                      Bytes(limits::kChunkBytes + 1, 'e')};
  for (const auto& payload : payloads) CHECK(world.publish(payload) == 0);
  world.live(Millis{50});
  for (std::size_t i = 1; i < 4; ++i) {
    CHECK(world.received(i, payloads));
    CHECK(world.metric(i, "events_shared_total") == (i < 3 ? 3 : 0));
  }
  CHECK(world.metric(0, "event_backlog_bytes") == 0);
}

TEST_CASE("the loop sleeps after a stream of shared payloads, unless the payloads are large") {
  const bool large = GENERATE(false, true);
  const Bytes payload(large ? limits::kChunkBytes + 1 : kSmallest, 'a');
  constexpr long kRounds = 40;
  SharingWorld world;
  long sleeps = 0;
  for (long round = 0; round < kRounds; ++round) {
    for (int event = 0; event < 2; ++event) REQUIRE(world.publish(payload) == 0);
    world.pump();
    const auto blocked_before = times_blocked();
    world[0].before_sleep();
    sleeps += times_blocked() - blocked_before;
    world[0].after_sleep();
    world.settle();
    world.views[1].clear();
    world.live(Millis{10});
  }
  CHECK((sleeps > kRounds / 2) == !large);
}

TEST_CASE("the pool is offered although a timer fires before the offer has left") {
  World world(2, false, 2);
  REQUIRE(world[1].add_registration({"*"}, [](const Event&) {}));
  world.settle();
  const Bytes payload(kSmallest, 'a');
  REQUIRE(world[0].publish("a", {}, payload, kNone));
  world.pass(Millis{250});
  world.settle();
  REQUIRE(world[0].publish("a", {}, payload, kNone));
  world.settle();
  CHECK(test::metric(world[1], "events_shared_total") == 1);
}

TEST_CASE("shared payloads fill the window by their real size") {
  SharingWorld world;
  constexpr std::size_t kSize = 128 << 10;
  std::size_t sent = 0;
  while (sent < 1'000 && world.publish(Bytes(kSize, 'a')) == 0) ++sent;
  CHECK(sent == limits::kLaneWindowBytes / kSize - 1);
  world.settle();
  CHECK(world.views[1].size() == sent);
  CHECK(world.publish(Bytes(kSize, 'b')) == 0);
}

TEST_CASE("events on other topics pass a backlog of shared payloads") {
  const std::size_t size = GENERATE(300U << 10, 1U << 20, 6U << 20);
  SharingWorld world;
  const Bytes payload(size, 'a');
  for (int i = 0; i < 15; ++i) CHECK(world.publish(payload) == 0);
  CHECK(world.metric(0, "event_backlog_bytes") > 0);
  CHECK(world[0].publish("other", {}, "small", kNone).value().dropped == 0);
  world.live(Millis{100});
  CHECK(world.metric(1, "events_shared_total") == 15);
  REQUIRE(world.views[1].size() == 16);
  CHECK(world.views[1].back().bytes().size() == size);
}

TEST_CASE("shared payloads keep their order and contents when frames are lost or refused") {
  Random random(GENERATE(1U, 2U));
  SharingWorld world;
  world.lose = [&](auto, auto&) { return random.chance(0.05); };
  for (int number = 0; number < 120; ++number) {
    const auto size = 1 + random.below(random.chance(0.3) ? 2 << 20 : 4 * kSmallest);
    world.publish(Bytes(size, static_cast<char>(number)));
    world.stations[0]->accepts = random.chance(0.7);
    world[0].on_room(world.stations[1]->id);
    if (random.chance(0.5)) world.pump();
    if (random.chance(0.2)) world.live(Millis{10});
  }
  world.lose = [](auto, auto&) { return false; };
  world.stations[0]->accepts = true;
  world[0].on_room(world.stations[1]->id);
  world.live(Millis{8'000});
  CHECK(world.metric(1, "events_shared_total") > 50);
  int last = -1;
  for (const auto& view : world.views[1]) {
    const auto bytes = view.bytes();
    CHECK(bytes[0] > std::exchange(last, bytes[0]));
    CHECK(bytes.find_first_not_of(bytes[0]) == BytesView::npos);
  }
  world.views[1].clear();
  world.live(Millis{10'000});
  CHECK(world.metric(0, "shared_memory_bytes") == 0);
}

TEST_CASE("requests, replies and retained events use shared memory") {
  SharingWorld world;
  const Bytes payload(300 << 10, 'r');
  int answered = 0;
  for (int i = 0; i < 2; ++i) {
    world[0].request("a", {}, payload, Millis{1'000}, false, [&](const auto& answers) {
      answered += answers && answers->front().payload == payload;
    });
    world.settle();
  }
  CHECK(answered == 2);
  CHECK(world.metric(1, "events_shared_total") == 2);
  CHECK(world.metric(0, "events_shared_total") == 1);  // The first reply made the offer.

  world.publish(payload, {.retain = true});
  world.live(Millis{6'000});
  Seen late;
  Wanted wanted{"a"};
  wanted.latest = true;
  REQUIRE(world[1].add_registration(wanted, into(late)));
  world.settle();
  CHECK((late == Seen{payload}));
  CHECK(world.metric(1, "events_shared_total") == 4);
}

TEST_CASE("a subscriber reads a loan in place, unless the loan belongs to another node") {
  const std::size_t lender = GENERATE(0U, 1U);
  SharingWorld world;
  const auto loan = world[lender].loan(kSmallest);
  auto* const data = const_cast<char*>(loan->bytes.data());
  std::memset(data, 'a', kSmallest);
  world.publish(loan->bytes, {.loan = &loan});
  world.settle();
  REQUIRE(world.received(1, {Bytes(kSmallest, 'a')}));
  data[0] = 'b';
  CHECK(world.views[1][0].bytes()[0] == (lender == 0 ? 'b' : 'a'));
}

TEST_CASE("sharing resumes after a restart, and after either node took the other for dead") {
  SharingWorld world;
  const Bytes payload(kSmallest, 'a');
  world.publish(payload);
  world.settle();
  const auto kept = world.views[1].at(0);
  SECTION("the subscriber restarts") {
    world.restart(1);
    world.subscribe(1);
  }
  SECTION("the publisher restarts") { world.restart(0); }
  SECTION("the subscriber is taken for dead") {
    world[0].remove_member(world.stations[1]->id);
    world.stations[1]->advertised = false;
  }
  SECTION("the publisher is taken for dead") { world[1].remove_member(world.stations[0]->id); }
  world.live(Millis{2'000});
  world.make_offer();
  const auto before = world.metric(1, "events_shared_total");
  const Bytes other(1 << 20, 'b');
  for (int i = 0; i < 10; ++i) {
    world.publish(other);
    world.settle();
    CHECK(world.received(1, {other}));
    world.views[1].clear();
  }
  CHECK(world.metric(1, "events_shared_total") == before + 10);
  CHECK((kept.bytes() == payload));
}

TEST_CASE("a reference that arrives after its block was reused counts as lost") {
  SharingWorld world;
  std::shared_ptr<const Bytes> delayed;
  world.lose = [&](auto, const Bytes& frame) {
    delayed = std::make_shared<const Bytes>(frame);
    return true;
  };
  world.publish(Bytes(kSmallest, 'a'));
  world.pump();
  const bool gives_up = GENERATE(false, true);
  if (gives_up) world[0].remove_member(world.stations[1]->id);
  for (int i = 0; i < 4; ++i) world[0].loan(1 << 20);
  wire::FrameReader reader(*delayed);
  world[1].receive({world.now(), world.wall}, world.stations[0]->id, 1, *reader.next(), delayed);
  world.settle();
  CHECK(world.received(1, gives_up ? Seen{} : Seen{Bytes(kSmallest, 'a')}));
  CHECK(world.metric(1, "event_payloads_lost_total") == (gives_up ? 1 : 0));
}

TEST_CASE("the last events and replies of a node that has left still arrive, after it has closed") {
  SharingWorld world;
  const Bytes payload(kSmallest, 'a');
  REQUIRE(
      world[0].add_registration({"ask"}, [](const Event& event) { CHECK(event.reply({}, "b")); }));
  world.settle();
  std::vector<Result<std::string>> outcomes;
  world[1].request("ask", {}, {}, kPatience, true, [&](const auto& answers) {
    outcomes.push_back(answers ? Result<std::string>(answers->front().payload)
                               : fail(answers.error()));
  });
  std::vector<std::shared_ptr<const Bytes>> delayed;
  world.lose = [&](std::size_t to, const Bytes& frame) {
    if (to == 1) delayed.push_back(std::make_shared<const Bytes>(frame));
    return to == 1;
  };
  world.settle();
  world.views[1].clear();
  world.publish(payload);
  world.pump();
  world.frozen = {0};
  world[0].end_shared_memory();
  const NodeId& publisher = world.stations[0]->id;
  world[1].remove_leaving_member(publisher);
  world.live(EventMachine::kLastFramesWithin / 2);
  CHECK(outcomes.empty());
  if (const bool arrive = GENERATE(true, false); arrive) {
    for (const auto& frame : delayed)
      world[1].receive({world.now(), world.wall}, publisher, 1, *wire::FrameReader(*frame).next(),
                       frame);
    world.settle();
    CHECK(world.received(1, {payload}));
    CHECK(outcomes.at(0) == "b");
  } else {
    world.live(EventMachine::kLastFramesWithin);
    CHECK(outcomes.size() == 1);
  }
}

TEST_CASE("a forgotten node leaves no lane behind, and gets events again if it returns") {
  SharingWorld world;
  const auto lanes = [&] {
    call::LinkTotals links;
    world[0].count_links(links);
    return links.size();
  };
  const auto [by_publisher, by_subscriber] =
      GENERATE(table<bool, bool>({{true, false}, {false, true}, {true, true}}));
  REQUIRE(lanes() == 1);
  if (by_publisher) world[0].forget_member(world.stations[1]->id);
  if (by_subscriber) world[1].forget_member(world.stations[0]->id);
  CHECK(lanes() == (by_publisher ? 0 : 1));
  world.stations[1]->advertised = false;
  world.settle();
  const Seen payloads{"a", Bytes(kSmallest, 'b')};
  for (const auto& payload : payloads) world.publish(payload);
  world.settle();
  CHECK(world.received(1, payloads));
}

TEST_CASE("the session of a publisher that has left is forgotten, and later frames count as lost") {
  SharingWorld world;
  world[1].remove_leaving_member(world.stations[0]->id);
  world[1].forget_member(world.stations[0]->id);
  world.publish("a");
  world.settle();
  CHECK(world.received(1, {}));
  CHECK(world.metric(1, "event_lost_bytes_total") > 0);
}

// The undefined-behaviour sanitizer needs a free descriptor for some of its checks.
#ifndef __SANITIZE_ADDRESS__
TEST_CASE("sharing begins after a lack of descriptors has passed") {
  World world(2, false, 2);
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  const auto publish = [&] {
    static_cast<void>(world[0].publish("a", {}, Bytes(kSmallest, 'a'), kNone));
    world.live(kPoolAgainAfter / 2);
  };
  if (const bool subscriber_fails = GENERATE(false, true); subscriber_fails)
    world[0].loan(kSmallest);
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  const rlimit none{0, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &none) == 0);
  for (int i = 0; i < 4; ++i) publish();
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
  CHECK(test::metric(world[1], "events_shared_total") == 0);
  for (int i = 0; i < 6; ++i) publish();
  CHECK(test::metric(world[1], "events_shared_total") > 0);
  CHECK(seen.size() == 10);
}
#endif

TEST_CASE("real nodes pass loans to a subscription, whose views outlive both nodes") {
  constexpr std::size_t kSize = 256 << 10;
  constexpr int kEvents = 100;
  constexpr Millis kWait{30'000};
  std::vector<ReceivedEvent> kept;
  {
    NodeOptions options;
    options.beacon = false;
    auto publisher = Node::open(options).value();
    options.join = {publisher.endpoint()};
    auto subscriber = Node::open(options).value();
    auto events = subscriber.subscribe("a", OnOptions{.zero_copy = true}).value();
    REQUIRE(publisher.wait_listener("a", kWait));
    CHECK(publisher.loan(limits::kEventPayloadBytes + 1).error().code == Code::kInvalid);
    for (int number = 0; number < kEvents; ++number) {
      auto loan = publisher.loan(kSize).value();
      std::memset(loan.data(), number, loan.size());
      const auto published = publisher.publish_loan("a", {}, std::move(loan), kForever);
      REQUIRE(published);
      auto event = events.next(kWait).value().value();
      if (number % 10 == 0) kept.push_back(std::move(event));
    }
    const auto metrics = subscriber.metrics().value();
    CHECK(std::ranges::find(metrics, "headrace_events_shared_total", &Metric::name)->value > 0);
  }
  for (std::size_t i = 0; i < kept.size(); ++i) {
    CHECK(kept[i].payload.empty());
    CHECK((kept[i].bytes() == Bytes(kSize, static_cast<char>(10 * i))));
  }
}

}  // namespace
}  // namespace headrace::runtime
