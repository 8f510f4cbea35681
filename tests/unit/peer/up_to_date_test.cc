// When a node takes its shared records for up to date, and what waits until then.
#include "core/call/event_row.h"
#include "core/context/remembered_peers.h"
#include "core/engine/store_parts.h"
#include "core/store/meta.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;

struct StartWorld : PeerWorld {
  TestPeer& hub = add(1, true);

  CallNumber begin(TestPeer& at, call::Any question, Nanos patience = 60s) {
    const auto number = next_call();
    at.peer->ask(now_at(at), number, std::move(question), now.mono + patience);
    settle();
    return number;
  }
  Result<Answer> call(TestPeer& at, call::Any question, Nanos patience = 60s) {
    const auto number = begin(at, std::move(question), patience);
    REQUIRE(until([&] { return at.answers.contains(number); }));
    return at.answers.at(number);
  }
  void declare(TestPeer& at, const DurableOptions& options = {}) {
    REQUIRE(call(at, call::Declare{"billing", {{"order"}, options}}));
  }
  call::Transact event(const std::string& topic = "order.paid",
                       std::optional<unsigned> require = 0) {
    Bytes items;
    REQUIRE(append_item(items, {.topic = topic, .require = require},
                        EventId::from_halves(1, next_call())));
    return {false, Level::kDisk, items};
  }
  Stored publish(TestPeer& at, const std::string& topic = "order.paid") {
    return std::get<Committed>(call(at, event(topic)).value()).events.at(0);
  }
  void set_store_record(const TestPeer& of, const std::optional<Bytes>& value) {
    REQUIRE(call(hub, call::ChangeSetting{{}, "$store." + of.id().hex(), value}));
  }
  OutboxInfo outbox(const TestPeer& at) const { return at.peer->store()->relay->info(now.mono); }
  std::uint64_t received(const TestPeer& at) const {
    return outbox(at).destinations.back().pending;  // of the inbox, which has no callback
  }
  void silence_records(bool silent) {
    loses = [silent](BytesView message) {
      return silent && kind_of(message) >= wire::Kind::kSettingDigest &&
             kind_of(message) <= wire::Kind::kSettingChanges;
    };
  }
  static bool up_to_date(const TestPeer& one) { return one.peer->store()->settings.up_to_date(); }
  static std::string log(const TestPeer& one) {
    std::string text;
    for (const auto& note : one.notes) text += note + "\n";
    return text;
  }
};

TEST_CASE("A new registration returns only when a store that is discovered later has it") {
  StartWorld w;
  w.advance(1s);
  w.configure = [](PeerConfig& config) { config.seeds.clear(); };
  TestPeer& reader = w.add(2, true);
  const auto declared = w.begin(reader, call::Declare{"billing", {{"order"}}});
  w.advance(100ms);
  REQUIRE_FALSE(reader.answers.contains(declared));
  reader.peer->on_heard_of(w.now, w.hub.id(), "c1");
  REQUIRE(w.until([&] { return reader.answers.contains(declared); }));
  reader.cut = true;
  CHECK(w.publish(w.hub).destinations == 1);
}

TEST_CASE("A new registration waits for a live store that lacks it, but at most 10 s") {
  StartWorld w;
  TestPeer& reader = w.add(2, true);
  w.meet();
  w.advance(2s);
  const bool recovers = GENERATE(false, true);
  w.silence_records(true);
  const auto declared = w.begin(reader, call::Declare{"billing", {{"order"}}}, 1s);
  w.advance(9s);
  CHECK_FALSE(reader.answers.contains(declared));
  w.silence_records(!recovers);
  w.advance(recovers ? 300ms : 1300ms);
  CHECK(reader.answers.at(declared));
  if (recovers) CHECK(w.publish(w.hub).destinations == 1);
}

TEST_CASE("A lone node changes settings at once and routes after half a second") {
  StartWorld w;
  const auto change = w.begin(w.hub, call::ChangeSetting{{}, "x", Bytes("\x01")});
  CHECK(w.hub.answers.contains(change));
  w.advance(490ms);
  CHECK_FALSE(w.up_to_date(w.hub));
  w.advance(20ms);
  CHECK(w.up_to_date(w.hub));
  CHECK(w.hub.notes.empty());
}

TEST_CASE("A node remembers an offline store through restarts, until the store is written off") {
  using Catch::UnorderedEquals;
  using Endpoints = std::vector<std::string>;
  StartWorld w;
  TestPeer& shop = w.add(2, true);
  TestPeer& worker = w.add(3, false);
  w.meet();
  const auto remembered = [&] {
    return RememberedPeers::read(*w.hub.store.snapshot().value()).endpoints();
  };
  CHECK_THAT(remembered(), UnorderedEquals(Endpoints{"c2", "c3"}));

  shop.cut = worker.cut = true;
  REQUIRE(w.restart(w.hub));
  w.add(4, false);
  w.advance(5s);
  CHECK_THAT(remembered(), UnorderedEquals(Endpoints{"c2", "c4"}));

  w.set_store_record(shop, Bytes("\xc2"));
  w.add(5, false);
  w.advance(5s);
  CHECK_THAT(remembered(), UnorderedEquals(Endpoints{"c4", "c5"}));
}

TEST_CASE("A node reads the remembered addresses of release 0.3, and ignores a damaged row") {
  const auto read = [](BytesView row) {
    MemoryStore store;
    WriteBatch batch;
    meta::set_peers(batch, row);
    REQUIRE(store.write(batch, true));
    return RememberedPeers::read(*store.snapshot().value()).endpoints();
  };
  CHECK(read("\x91\xa2x1") == std::vector<std::string>{"x1"});
  CHECK(read("\x92\xa2x1").empty());
  CHECK(read("").empty());
}

TEST_CASE("A change of a number of dead letters is not made again when its call is repeated") {
  StartWorld w;
  w.declare(w.hub);
  call::ChangeOutbox change{.how = call::ChangeOutbox::How::kDiscard, .most = 2};
  CHECK(w.call(w.hub, change));
  change.repeat = true;
  const auto repeated = w.call(w.hub, change);
  REQUIRE_FALSE(repeated);
  CHECK(repeated.error().code == Code::kOutcomeUnknown);
  change.most = 0;
  CHECK(w.call(w.hub, change));
}

TEST_CASE("One up-to-date store is enough, without any wait for absent ones") {
  StartWorld w;
  TestPeer& away = w.add(2, true);
  w.meet();
  away.cut = true;
  w.advance(30s);
  const TestPeer& late = w.add(3, true);
  w.advance(100ms);
  CHECK(w.up_to_date(late));
  CHECK(late.notes.empty());
}

TEST_CASE("Stale stores that start together do not convince each other") {
  StartWorld w;
  TestPeer &one = w.add(2, true), &two = w.add(3, true);
  w.meet();
  one.cut = two.cut = true;
  w.declare(w.hub);
  w.hub.cut = true;
  one.cut = two.cut = false;
  REQUIRE(w.restart(one));
  REQUIRE(w.restart(two));
  one.peer->on_heard_of(w.now, two.id(), "c3");
  w.advance(600ms);
  REQUIRE(one.peer->store()->settings.table().hash(0) ==
          two.peer->store()->settings.table().hash(0));
  CHECK_FALSE(w.publish(one).routed);
  const auto change = w.begin(one, call::ChangeSetting{{}, "x", Bytes("\x01")});
  CHECK_FALSE(one.answers.contains(change));

  SECTION("the store with the registration comes in time") {
    w.hub.cut = false;
    one.peer->on_heard_of(w.now, w.hub.id(), "c1");
    w.advance(500ms);
    CHECK(w.received(w.hub) == 1);
  }
  SECTION("it stays away, and the log names it") {
    w.advance(1500ms);
    CHECK(w.up_to_date(one));
    CHECK_THAT(w.log(one), Contains("not reachable: ") && Contains(w.hub.id().hex()));
    CHECK(w.outbox(one).no_destination == 1);
  }
  CHECK(one.answers.contains(change));
}

TEST_CASE("A silent store is awaited for ten seconds, and a call that times out names it") {
  StartWorld w;
  w.advance(1s);
  w.silence_records(true);
  TestPeer& late = w.add(2, true);
  const auto told = w.call(late, w.event("order", 1), 3s);
  REQUIRE_FALSE(told);
  CHECK_THAT(told.error().message, Contains("running but silent: node-1"));
  w.advance(6s);
  CHECK_FALSE(w.up_to_date(late));
  w.advance(2s);
  CHECK(w.up_to_date(late));
  CHECK_THAT(w.log(late), Contains("stopped waiting") && Contains("node-1"));
}

TEST_CASE("The first add of a new store waits for the queues of a live store, but not for long") {
  StartWorld w;
  w.advance(1s);
  REQUIRE(w.call(w.hub, call::ChangeQueue{.name = "small",
                                          .options = {{"topics", "work"}, {"max_length", 1}}}));
  w.silence_records(true);
  TestPeer& late = w.add(2, true);
  w.advance(GENERATE(0ms, 1100ms));
  const call::AddJobs two{false, {new_job(), new_job()}};
  const auto first = w.begin(late, two);
  w.advance(200ms);
  REQUIRE(late.peer->ready());
  REQUIRE_FALSE(late.answers.contains(first));

  SECTION("the records arrive") {
    w.silence_records(false);
    w.advance(500ms);
    REQUIRE_FALSE(late.answers.at(first));
    CHECK(late.answers.at(first).error().code == Code::kFull);
  }
  SECTION("the store stays silent") {
    w.advance(2s);
    CHECK(late.answers.at(first));
  }
  SECTION("a caller has a short timeout") { CHECK(w.call(late, two, 200ms)); }
}

TEST_CASE("The wait for other stores begins when the first sync lets messages out") {
  StartWorld w;
  w.hub.disk_stands_still = true;
  w.advance(5s);
  w.hub.disk_stands_still = false;
  w.settle();
  w.advance(400ms);
  CHECK_FALSE(w.up_to_date(w.hub));
  w.advance(200ms);
  CHECK(w.up_to_date(w.hub));
}

TEST_CASE("A node whose seeds are down keeps its events, says why, and then waits in full") {
  StartWorld w;
  w.declare(w.hub);
  w.hub.cut = true;
  TestPeer& first = w.add(2, true);
  CHECK_FALSE(w.publish(first).routed);
  const auto told = w.call(first, w.event("order", 1), 20s);
  REQUIRE_FALSE(told);
  CHECK_THAT(told.error().message, Contains("none of the nodes in `join` has answered (c1)"));
  CHECK_THAT(w.log(first), Contains("none of the nodes in `join`"));
  CHECK(w.call(first, call::ChangeSetting{{}, "x", Bytes("\x01")}, 1s));
  w.hub.cut = false;
  REQUIRE(w.until([&] { return w.received(w.hub) == 1; }));
}

TEST_CASE("Events stay unrouted while an advert names a record that has not arrived") {
  StartWorld w;
  TestPeer& consumer = w.add(2, true);
  w.meet();
  w.silence_records(true);
  w.declare(consumer);
  w.advance(30s);
  CHECK_FALSE(w.publish(w.hub).routed);
  CHECK_THAT(w.log(w.hub), Contains("node-2") && Contains("has not arrived"));

  SECTION("the record arrives") {
    w.silence_records(false);
    w.advance(1500ms);
    CHECK(w.received(consumer) == 1);
  }
  SECTION("its node dies") {
    consumer.cut = true;
    REQUIRE(w.until([&] { return w.outbox(w.hub).unrouted == 0; }));
    CHECK_THAT(w.log(w.hub), Contains("That node is gone"));
  }
  CHECK(w.publish(w.hub).routed);
}

TEST_CASE("A registration that a store has stopped waiting for works when its node returns") {
  StartWorld w;
  TestPeer& consumer = w.add(2, true);
  w.meet();
  w.silence_records(true);
  w.declare(consumer);
  w.advance(3s);
  const std::string fault = GENERATE("pause", "suspend", "partition");
  consumer.cut = true;
  consumer.frozen = fault != "partition";
  if (GENERATE(false, true)) REQUIRE(w.restart(w.hub));
  w.advance(40s);
  CHECK_THAT(w.log(w.hub), Contains("That node is gone") || Contains("stopped waiting"));
  w.silence_records(false);
  consumer.cut = consumer.frozen = false;
  if (fault == "suspend") consumer.slept = 40s;
  if (fault == "pause") consumer.peer->held_up(w.now, 40s);
  w.advance(10s);
  w.publish(w.hub);
  CHECK(w.until([&] { return w.received(consumer) == 1; }));
}

TEST_CASE("An owner waits for a registration that only its publisher has heard of") {
  StartWorld w;
  TestPeer &consumer = w.add(2, true), &publisher = w.add(3, false);
  w.meet();
  w.advance(1s);
  REQUIRE(w.publish(publisher).routed);
  w.hub.cut = true;
  w.begin(consumer, call::Declare{"billing", {{"order"}}});
  w.advance(500ms);
  w.loses = [](BytesView message) {
    return kind_of(message) != call::Transact::kKind && kind_of(message) != wire::Kind::kAnswer;
  };
  w.hub.cut = false;
  CHECK_FALSE(w.publish(publisher).routed);

  SECTION("the record arrives") {
    w.loses = [](BytesView) { return false; };
    REQUIRE(w.until([&] { return w.received(consumer) == 1; }));
  }
  SECTION("the record stays away") {
    w.advance(5100ms);
    CHECK(w.outbox(w.hub).unrouted == 0);
    CHECK_THAT(w.log(w.hub), Contains("That node is gone or not reachable"));
  }
}

TEST_CASE("A written-off node says so, keeps its events, and catches up when it is taken back") {
  StartWorld w;
  TestPeer& shop = w.add(2, true);
  w.meet();
  const bool returns = GENERATE(false, true);
  shop.cut = returns;
  w.set_store_record(shop, Bytes("\xc2"));
  w.declare(w.hub);
  shop.cut = false;
  if (returns) REQUIRE(w.restart(shop));
  w.advance(30s);
  CHECK_THAT(w.log(shop), Contains("headrace settings remove '$store." + shop.id().hex() + "'"));
  CHECK_FALSE(w.publish(shop).routed);

  const bool away = GENERATE(false, true);  // until the hub has forgotten the removal
  shop.cut = away;
  w.advance(away ? 60s : 0s);
  w.set_store_record(shop, {});
  w.advance(away ? 60s : 0s);
  shop.cut = false;
  REQUIRE(w.until([&] { return w.received(w.hub) == 1; }));
  CHECK_FALSE(w.hub.peer->store()->settings.is_retired(shop.id()));
}

TEST_CASE("The unrouted events drain though publishing never pauses for a sync") {
  StartWorld w;
  w.begin(w.hub, call::Declare{"billing", {{"order"}}});
  w.hub.disk_stands_still = true;
  w.begin(w.hub, w.event());
  w.advance(1s);
  REQUIRE(w.outbox(w.hub).unrouted == 1);
  w.begin(w.hub, w.event());
  CHECK(w.outbox(w.hub).unrouted == 0);
  w.hub.disk_stands_still = false;
  w.advance(1s);
  CHECK(w.received(w.hub) == 2);
}

TEST_CASE("A written-off store is not awaited") {
  StartWorld w;
  TestPeer& gone = w.add(2, true);
  w.meet();
  gone.cut = true;
  w.set_store_record(gone, Bytes("\xc2"));
  REQUIRE(w.restart(w.hub));
  w.advance(600ms);
  CHECK(w.up_to_date(w.hub));
}

TEST_CASE("Events that need no destination are counted through restarts") {
  StartWorld w;
  CHECK_FALSE(w.publish(w.hub, "early").routed);
  w.advance(1s);
  w.publish(w.hub, "late");
  CHECK(w.hub.notes.empty());
  REQUIRE(w.restart(w.hub));
  CHECK(w.outbox(w.hub).no_destination == 2);
}

TEST_CASE("Waiting events expire by the time for which the node has run, whatever the clock says") {
  StartWorld w;
  w.declare(w.hub, {.expires = 10h});
  w.publish(w.hub);
  w.advance(4h);
  const Micros to_1970 = -w.now.wall.time_since_epoch();
  const Micros jump = GENERATE_COPY(as<Micros>{}, to_1970, 24h * 365 * 70, 24h, -24h);
  for (const auto ahead : {jump, Micros{0}}) {
    w.hub.clock_ahead = ahead;
    REQUIRE(w.restart(w.hub));
    w.begin(w.hub, call::AddJobs{false, {new_job()}});  // which writes the clocks to the store
    w.advance(2h);
    CHECK(w.received(w.hub) == 1);
  }
  w.advance(jump < 0s ? 10h : 2h + 10min);
  CHECK(w.received(w.hub) == 0);
}

TEST_CASE("Waiting events expire at a node that restarts more often than it remembers") {
  StartWorld w;
  w.declare(w.hub, {.expires = 10h});
  w.publish(w.hub);
  w.advance(1s);
  for (int lives = 0; lives < 150; ++lives) {
    if (lives <= 100) REQUIRE(w.received(w.hub) == 1);
    w.advance(5min + 1s);
    w.now.wall += 24h;
    REQUIRE(w.restart(w.hub));
  }
  CHECK(w.received(w.hub) == 0);
}

}  // namespace
}  // namespace headrace
