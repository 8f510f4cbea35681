#include "core/outbox/recent_ids.h"

#include <catch2/catch.hpp>

#include "core/store/memory_store.h"
#include "headrace/limits/durable.h"

namespace headrace::outbox {
namespace {

using namespace std::chrono_literals;
using Known = RecentIds::Known;

struct StoredIds {
  static EventId id(std::uint64_t low) { return EventId::from_halves(7, low); }

  Known add(Micros at, const EventRow& event) {
    const Known known = ids.add(at, event);
    save();
    return known;
  }
  Known made(Micros at, std::uint64_t low) { return add(at, {.id = id(low), .topic = "a"}); }
  Known named(Micros at, std::uint64_t low, BytesView payload = "x") {
    return add(at, {.id = id(low), .flags = EventRow::kNamed, .topic = "a", .payload = payload});
  }
  void restart(Micros at) {
    ids = {};
    REQUIRE(ids.open(at, *store.snapshot().value()));
    save();
  }
  void save() {
    WriteBatch batch;
    ids.write(batch);
    REQUIRE(store.write(batch, true));
  }
  int rows() {
    int count = 0;
    REQUIRE(walk(*store.snapshot().value(), "P", "P",
                 [&](BytesView, BytesView) { return ++count > 0; }));
    return count;
  }

  RecentIds ids;
  MemoryStore store;
};

}  // namespace

TEST_CASE_METHOD(StoredIds, "Ids that count up share one row, in whatever order they come") {
  made(0s, 3);
  made(1s, 1);
  CHECK(rows() == 2);
  CHECK_FALSE(ids.has(1s, id(2)));
  made(2s, 2);
  CHECK(rows() == 1);
  CHECK(made(10min + 2s, 2) == Known::kSameEvent);
  made(10min + 11s, 10);
  CHECK(rows() == 1);
  CHECK_FALSE(ids.has(10min + 11s, id(3)));
}

TEST_CASE_METHOD(StoredIds, "An id is forgotten after ten minutes although no other event comes") {
  named(0s, 1);
  CHECK(named(10min, 1) == Known::kSameEvent);
  CHECK(named(10min + 1ms, 1) == Known::kNo);
  CHECK(named(20min, 1) == Known::kSameEvent);
}

TEST_CASE_METHOD(StoredIds, "Steady publishing does not keep old ids alive") {
  for (std::uint64_t second = 0; second < 1'200; ++second) made(1s * second, second);
  for (std::uint64_t second = 0; second < 590; ++second) CHECK_FALSE(ids.has(1200s, id(second)));
  for (std::uint64_t second = 600; second < 1'200; ++second) CHECK(ids.has(1200s, id(second)));
}

TEST_CASE_METHOD(StoredIds, "A restart neither prolongs nor shortens the ten minutes") {
  named(5min, 1);
  named(6min, 0);
  restart(14min);
  CHECK(named(15min, 1) == Known::kSameEvent);
  restart(15min + 1s);
  CHECK(named(15min + 1s, 1) == Known::kNo);
  CHECK(named(15min + 1s, 0) == Known::kSameEvent);
}

TEST_CASE_METHOD(StoredIds, "A generated id outlasts a start at which the clock is far ahead") {
  made(0s, 1);
  restart(2h);
  made(2h, 5);
  CHECK(made(2h + 1min, 1) == Known::kSameEvent);
  CHECK_FALSE(ids.has(2h + 61s, id(1)));
}

TEST_CASE_METHOD(StoredIds, "A different event under a chosen id is told apart after a restart") {
  named(0s, 1, "x");
  named(0s, 2, "y");
  restart(1s);
  CHECK(named(1s, 1, "y") == Known::kOtherEvent);
  CHECK(named(1s, 2, "y") == Known::kSameEvent);
  CHECK(add(1s, {.id = id(1), .topic = "ax"}) == Known::kOtherEvent);
  CHECK(add(1s, {.id = id(1), .topic = "a", .headers = "h", .payload = "x"}) == Known::kSameEvent);
}

TEST_CASE("The oldest chosen id gives way at the limit") {
  RecentIds ids;
  for (std::uint64_t n = 0; n <= limits::kRecentIdRuns; ++n) {
    if (n == limits::kRecentIdRuns) CHECK(ids.has(0s, StoredIds::id(0)));
    ids.add(0s, {.id = StoredIds::id(n << 40), .flags = EventRow::kNamed});
  }
  CHECK_FALSE(ids.has(0s, StoredIds::id(0)));
  CHECK(ids.has(0s, StoredIds::id(1ULL << 40)));
}

TEST_CASE_METHOD(StoredIds, "The ids of release 0.2 are kept for ten minutes from the upgrade") {
  WriteBatch batch;
  record::put(batch, "P" + Bytes(id(1).raw()), kRowVersion, "\x03");
  REQUIRE(store.write(batch, true));
  restart(60min);
  restart(69min);
  CHECK(named(69min, 3) == Known::kSameEvent);
  CHECK(named(71min, 3) == Known::kNo);
}

}  // namespace headrace::outbox
