// The rules of a stream, one by one and under faults by chance.
#include <catch2/catch.hpp>

#include "core/store/quarantine.h"
#include "tests/unit/outbox/stream_world.h"

namespace headrace::outbox {
namespace {

using namespace std::chrono_literals;
using Ids = std::vector<StreamWorld::Id>;
using Catch::Contains;

}  // namespace

TEST_CASE("a stream keeps its promises through crashes, restored copies and a bad network") {
  const char* asked = std::getenv("HEADRACE_SEEDS");
  const auto seeds = 10 * (asked != nullptr ? std::strtoull(asked, nullptr, 10) : 20);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    INFO("seed " << seed);
    REQUIRE_NOTHROW(StreamWorld(shaken_options(), seed).shake());
  }
}

TEST_CASE("a number that was lost with the power is given again, and nobody has seen it") {
  StreamWorld world;
  world.publish();
  world.run();
  world.publish();
  CHECK(world.receiver.mail.empty());
  world.restart(world.sender);
  world.publish();
  world.run();
  CHECK(world.stored == Ids{1, 3});
  CHECK(world.head().tail == 2);
}

TEST_CASE("a refused row is tried alone at doubling distances, and then those behind it go on") {
  StreamWorld world({.max_attempts = 70, .backoff = 1s, .max_backoff = 8s});
  world.refusing[2] = 1000;
  world.publish(4);
  world.run(30s);
  CHECK(world.stored == Ids{1});
  CHECK(world.stream->why() == "failing: not this one");
  world.run(1h);
  CHECK(world.stored == Ids{1, 3, 4});
  REQUIRE(world.offered.size() == 73);
  for (unsigned failed = 1; failed < 70; ++failed) {
    const auto waited = world.offered[failed + 1].second - world.offered[failed].second;
    const Millis due = 1s * (1 << std::min(failed - 1, 3U));
    CHECK(std::chrono::abs(waited - due) <= due / 4);
  }
  CHECK(world.head().counts.dead == 1);
  CHECK(world.told_skipped == 1);
  CHECK(world.sender.notes == "bills: 1 event became DEAD: not this one\n");

  world.refusing.clear();  // the mark has gone past it
  world.retry();
  world.retry();
  world.run();
  CHECK(world.stored == Ids{1, 3, 4, 2});
  CHECK(world.head().tail == 5);
}

TEST_CASE("a row that is refused for good is DEAD at once, and may freeze its stream") {
  StreamWorld world({.freeze = true});
  world.refusing[1] = kUnlimited;
  world.publish(2);
  world.run();
  world.restart(world.sender);
  world.run(1h);
  CHECK(world.offered.size() == 1);
  CHECK(world.stream->why() == "frozen after a DEAD event");
  world.stream->pause(world.sender.turn, false);
  world.run();
  CHECK(world.stored == Ids{2});
}

TEST_CASE("silence and a closed window cost no attempt") {
  StreamWorld world({.max_attempts = 1});
  world.cut = true;
  world.publish(2);
  world.run(1h);
  CHECK(world.stream->why() == "its node does not answer");
  world.cut = false;
  world.close("its disk is full");
  world.run(10min);
  CHECK(world.stream->why() == "its disk is full");
  world.close({});
  world.run();
  CHECK(world.stored == Ids{1, 2});
}

TEST_CASE("a last attempt that was stored is SENT, though its ack was lost") {
  StreamWorld world({.max_attempts = 2});
  world.refusing[1] = 1;
  world.publish();
  world.run();
  world.stream->nudge();
  world.end_turn(world.sender);
  REQUIRE(world.deliver(world.receiver));
  world.cut = true;
  world.run(1min);
  CHECK(world.head().counts.sent == 0);
  world.cut = false;
  world.run(5s);
  CHECK(world.stored == Ids{1});
  CHECK(world.head().counts.sent == 1);
}

TEST_CASE("a restored sender that publishes while cut off loses and repeats nothing") {
  StreamWorld world;
  world.publish(2);
  world.sender.copy = world.sender.log;
  world.publish(3);
  world.run();
  world.cut = true;
  world.restore(world.sender);
  world.publish(4);
  world.run(1min);
  world.cut = false;
  world.run(5s);
  CHECK(world.stored == Ids{1, 2, 3, 4, 5, 6, 7, 8, 9});
  CHECK(world.head().counts.diverged == 1);
  CHECK(world.told_diverged == 1);
  CHECK(world.told_lost == 0);
}

TEST_CASE("what comes too early or too late moves no mark") {
  CHECK_NOTHROW(early_skip());
  CHECK_NOTHROW(late_copy_after_a_rejoin());
}

TEST_CASE("what a restored receiver lacks is told at both ends, also with nothing to send") {
  StreamWorld world;
  world.publish();
  world.run();
  world.receiver.copy = world.receiver.log;
  for (int life = 0; life < 3; ++life) {
    world.publish(2);
    world.run();
    world.restart(world.sender);
  }
  world.restore(world.receiver);
  world.run();
  CHECK(world.told_lost == 6);
  CHECK_THAT(world.sender.notes, Contains("lacks 6 events"));
  world.publish();
  world.run();
  CHECK(world.stored == Ids{1, 8});
}

TEST_CASE("rows for a node that is away expire loudly, and it goes on behind them") {
  StreamWorld world({.expires = 1h});
  world.stream->meet(false);
  world.publish(3);
  world.run(30min);
  world.publish();
  world.run(30min - 1ms);
  CHECK(world.stream->pending() == 4);
  world.run(1ms);
  CHECK_THAT(world.sender.notes, Contains("3 events dropped") && Contains("expires"));
  world.stream->meet(true);
  world.run();
  CHECK(world.stored == Ids{4});
  CHECK(world.told_skipped == 3);
}

TEST_CASE("by default no row is dropped, however long its node is away") {
  StreamWorld world({.disk_percent = 10}, 1, 10'000);
  world.stream->meet(false);
  world.publish(100);
  world.run(24h * 365);
  CHECK(world.stream->pending() == 100);
}

TEST_CASE("only while its node is away a destination is held to its share of the disk") {
  StreamWorld world({.disk_percent = 10, .drop_oldest = true}, 1, 10'000);
  world.stream->pause(world.sender.turn, true);
  world.publish(100);
  world.run(1h);
  CHECK(world.stream->pending() == 100);
  world.stream->meet(false);
  world.run(1min);
  CHECK(world.head().bytes <= 1000);
  CHECK(world.head().bytes > 900);
}

TEST_CASE("SENT rows are kept to the end of their time, and DEAD ones for good") {
  StreamWorld world({.keep_sent = 10min});
  world.refusing[3] = kUnlimited;
  world.publish(3);
  world.run(10min);
  CHECK(world.head().counts.kept == 2);
  world.run(1min);
  CHECK(world.head().counts.kept == 0);
  CHECK(world.head().counts.dead == 1);
}

TEST_CASE("damaged rows are set aside and counted, and the others arrive") {
  using Part = LineName::Part;
  const auto part = GENERATE(Part::kHead, Part::kLife, Part::kChunk);
  const bool missing = GENERATE(false, true);
  StreamWorld world;
  for (int chunk = 0; chunk < 3; ++chunk) world.publish(2);
  const auto key = world.stream->name().key(part, part == Part::kChunk  ? 4
                                                  : part == Part::kLife ? 1
                                                                        : 0);
  WriteBatch& damage = world.sender.log.emplace_back();
  missing ? damage.erase(key) : damage.put(key, "noise");
  world.restart(world.sender, 10);
  world.run();
  CHECK(world.stored == (part == Part::kChunk ? Ids{1, 2, 5, 6} : Ids{1, 2, 3, 4, 5, 6}));
  CHECK(world.head().counts.unreadable == 6 - world.stored.size());
  CHECK(count_quarantined(*world.sender.store->snapshot().value()) == (missing ? 0U : 1U));
}

}  // namespace headrace::outbox
