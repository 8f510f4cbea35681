// The stored history of job counts in virtual time, from the samples to the console's series.
#include <catch2/catch.hpp>

#include "core/engine/history/history_recorder.h"
#include "core/store/keys.h"
#include "core/store/memory_store.h"
#include "tools/console/history_series.h"
#include "tools/console/known_histories.h"

namespace headrace::history {
namespace {

using namespace std::chrono_literals;
using console::HistorySeries;
using daemon::Json;

constexpr HistorySeries::Range kHour{1h, 10s, 10s}, kDay{24h, 10min, 10min}, kWeek{168h, 1h, 1h};
constexpr WallTime kMidnight{std::chrono::days{20'000}};

struct RecordedOwner {
  RecordedOwner() { restart(); }

  // Begins a new life, as after a crash.
  void restart(Micros downtime = {}) {
    now.wall += downtime;
    counts = counts.levels();
    recorder = {};
    Turn turn(now);
    recorder.open(turn, *store.snapshot().value());
    recorder.record(turn, counts, has_room);
    commit(turn);
  }
  void commit(Turn& turn) {
    auto output = turn.end();
    notes += output.actions.size();
    for (const Commit& one : output.commits) {
      if (!store.write(one.batch, true)) FAIL("The store has refused a batch.");
      ++commits;
    }
  }
  void sample() {
    Turn turn(now);
    recorder.record(turn, counts, has_room);
    commit(turn);
  }
  void close() {
    Turn turn(now);
    recorder.record(turn, counts, has_room);
    recorder.close(turn);
    commit(turn);
  }
  void change(const std::string& queue, const call::HistoryCounts& more) {
    counts.total += more;
    counts.queues[queue] += more;
  }
  void pass(Micros time) { now = {now.mono + time, now.wall + time}; }
  // `jobs` jobs of the queue "a" succeed in every 10 s.
  void run(Micros time, std::uint64_t jobs) {
    for (; time > 0s; time -= 10s) {
      change("a", {.succeeded = jobs});
      pass(10s);
      sample();
    }
  }
  call::QueueHistory read(const std::string& queue = "") {
    sample();
    call::QueueHistory history;
    const auto bytes = call::to_bytes(recorder.reader(queue)(*store.snapshot().value()));
    REQUIRE(call::from_bytes(bytes, history));
    return history;
  }
  Json chart(const HistorySeries::Range& range, const std::string& queue = "") {
    HistorySeries series(now.wall, range);
    coverage = series.add_stored(read(queue), {});
    return series.json(false);
  }
  std::pair<std::size_t, std::size_t> rows_and_bytes() {
    std::pair<std::size_t, std::size_t> size;
    const auto snapshot = store.snapshot().value();
    const auto cursor = snapshot->cursor();
    for (cursor->seek(""); cursor->valid(); cursor->next())
      size = {size.first + 1, size.second + cursor->key().size() + cursor->value().size()};
    return size;
  }

  Now now{MonoTime{1h}, kMidnight};
  MemoryStore store;
  HistoryRecorder recorder;
  OwnerCounts counts;
  HistorySeries::Coverage coverage;
  bool has_room = true;
  std::size_t commits = 0, notes = 0;
};

// A series as runs of equal values, for example "2x5 1xnull" for [5, 5, null].
std::string runs(const Json& series) {
  std::string text;
  for (std::size_t begin = 0, end = 0; begin < series.size(); begin = end) {
    while (end < series.size() && series[end] == series[begin]) ++end;
    text += (text.empty() ? "" : " ") + std::to_string(end - begin) + "x" + series[begin].dump();
  }
  return text;
}

constexpr std::size_t kAllRows = 362 + 146 + 170 + 1;

TEST_CASE("the history has a whole week after a restart, and then stops growing") {
  RecordedOwner owner;
  owner.run(24h * 7, 1);
  owner.run(24h, 2);
  CHECK(owner.rows_and_bytes().first == kAllRows);
  CHECK(owner.rows_and_bytes().second < 32'000);
  owner.restart();
  for (const char* queue : {"", "a"}) {
    CHECK(runs(owner.chart(kWeek, queue)["succeeded"]) == "143x360 24x720 1x0");
    CHECK(runs(owner.chart(kDay, queue)["succeeded"]) == "143x120 1x0");
    CHECK(runs(owner.chart(kHour, queue)["succeeded"]) == "359x2 1x0");
  }
  CHECK(runs(owner.chart(kWeek, "other")["succeeded"]) == "168x0");
}

TEST_CASE("the largest possible history is within the stated size") {
  RecordedOwner owner;
  constexpr std::uint64_t kLarge = std::uint64_t{1} << 33;  // Takes nine bytes.
  const auto name = [](std::size_t i) {
    return std::to_string(1000 + i) + std::string(limits::kQueueNameBytes - 4, 'q');
  };
  // With a sample each hour, every sample adds a row to every resolution.
  for (int hour = 0; hour < 365; ++hour) {
    for (std::size_t i = 0; i <= limits::kHistoryQueues; ++i)
      owner.change(name(i), {kLarge, kLarge, kLarge, kLarge, kLarge});
    owner.pass(1h);
    owner.sample();
  }
  const auto [rows, bytes] = owner.rows_and_bytes();
  CHECK(rows == kAllRows);
  CHECK(bytes <= limits::kHistoryBytes);
  CHECK(bytes > limits::kHistoryBytes / 100 * 95);
  const auto last_hour = [&](const std::string& queue) {
    return owner.chart(kWeek, queue)["failed"][166].get<std::uint64_t>();
  };
  CHECK(last_hour(name(limits::kHistoryQueues - 1)) == kLarge);
  CHECK(last_hour(name(limits::kHistoryQueues)) == 0);
  CHECK(last_hour("") == (limits::kHistoryQueues + 1) * kLarge);
}

TEST_CASE("an idle owner writes nothing, and its backlog is recorded with the next change") {
  RecordedOwner owner;
  owner.run(1h, 0);
  owner.close();
  CHECK(owner.commits == 0);
  owner.change("a", {.waiting = 5});
  owner.run(3h, 0);
  CHECK(owner.commits == 1);
  owner.run(10s, 7);
  owner.restart();
  owner.run(20s, 0);
  CHECK(owner.commits == 2);
  const Json hour = owner.chart(kHour, "a");
  CHECK(runs(hour["waiting"]) == "360x5");
  CHECK(runs(hour["succeeded"]) == "356x0 1x7 3x0");
  CHECK(runs(owner.chart(kWeek)["waiting"]) == "163xnull 1x0 4x5");
  CHECK(owner.coverage.since == kMidnight);
}

TEST_CASE("reading the history causes no write, and counts nothing twice") {
  RecordedOwner owner;
  for (int second = 0; second < 9; ++second) {
    owner.change("a", {.failed = 1, .retried = 2});
    owner.pass(1s);
    owner.read();
  }
  const Json hour = owner.chart(kHour);
  CHECK((runs(hour["failed"]) == "359xnull 1x9" && runs(hour["retried"]) == "359xnull 1x18"));
  CHECK(owner.commits == 0);
}

TEST_CASE("downtime is a gap, which begins at the last write") {
  RecordedOwner owner;
  owner.run(1min, 3);
  owner.run(1min, 0);
  const bool is_clean = GENERATE(false, true);
  if (is_clean) owner.close();
  owner.restart(5min);
  owner.run(1min, 4);
  CHECK(runs(owner.chart(kHour)["succeeded"]) ==
        (is_clean ? "311xnull 6x3 7x0 29xnull 6x4 1x0" : "311xnull 6x3 36xnull 6x4 1x0"));
  REQUIRE(owner.coverage.gaps.size() == 1);
  CHECK(owner.coverage.gaps[0].from == kMidnight + (is_clean ? 130s : 60s));
  CHECK(owner.coverage.gaps[0].until == kMidnight + 7min);
  CHECK(runs(owner.chart(kDay)["succeeded"]) == "143xnull 1x42");
}

TEST_CASE("a jump of a clock makes no spike") {
  RecordedOwner owner;
  owner.run(1min, 3);
  std::string expected = "347xnull 12x3 1x0";
  SECTION("back") { owner.now.wall -= 30s; }
  SECTION("back while the owner is down") { owner.restart(-24h); }
  SECTION("forward by years") { owner.now.wall += 24h * 4000; }
  SECTION("forward, as after a suspension") {
    owner.now.wall += 5min;
    expected = "317xnull 7x3 30xnull 5x3 1x0";
  }
  SECTION("of the monotonic clock, as in a frozen process") {
    owner.pass(5min);
    expected = "317xnull 7x3 30xnull 5x3 1x0";
  }
  owner.run(1min, 3);
  CHECK(runs(owner.chart(kHour)["succeeded"]) == expected);
  owner.restart();
  CHECK(runs(owner.chart(kHour)["succeeded"]) == expected);
}

TEST_CASE("the counts wait in memory while the disk is full") {
  RecordedOwner owner;
  owner.has_room = false;
  owner.run(2h, 1);
  CHECK(owner.commits == 0);
  owner.has_room = true;
  owner.run(10s, 0);
  owner.restart();
  CHECK(runs(owner.chart(kHour)["succeeded"]) == "358x1 2x0");
  CHECK(runs(owner.chart(kWeek)["succeeded"]) == "165xnull 2x360 1x0");
}

TEST_CASE("a damaged row is a gap, and a damaged head begins the history again") {
  RecordedOwner owner;
  owner.run(1min, 3);
  const auto damage = [&](const keys::Key& key) {
    WriteBatch batch;
    batch.put(key, "damaged");
    REQUIRE(owner.store.write(batch, true));
    owner.restart();
  };
  damage(keys::Key(keys::Space::kHistory).u8(0).u32(2));
  CHECK(runs(owner.chart(kHour)["succeeded"]) == "353xnull 2x3 1xnull 3x3 1x0");
  CHECK(owner.notes == 0);
  damage(keys::space(keys::Space::kHistory));
  owner.run(20s, 4);
  CHECK(runs(owner.chart(kHour)["succeeded"]) == "357xnull 2x4 1x0");
  CHECK(owner.notes == 1);
}

TEST_CASE("a row has the bytes of the specification") {
  const HistoryRow row{2, 1, {{3, 4, 5, 6, 7}, {{"q", {1, 0, 0, 2, 0}}}}};
  const Bytes body = encode_row(row);
  CHECK(to_hex(body) == "930201950304050607a171950100000200");
  CHECK(decode_row(body)->counts == row.counts);
  CHECK_FALSE(decode_row(body.substr(0, body.size() - 1)));
}

TEST_CASE("the series keep the backlog of a missing owner, but invent no counts") {
  RecordedOwner lost;
  RecordedOwner other;
  lost.change("a", {.waiting = 5});
  lost.run(1min, 3);
  const bool other_is_idle = GENERATE(true, false);
  other.run(2min, other_is_idle ? 0 : 1);
  HistorySeries series(other.now.wall, kHour);
  series.add_stored(lost.read(), 1min);
  series.add_stored(other.read(), {});
  const Json hour = series.json(false);
  CHECK(runs(hour["succeeded"]) ==
        (other_is_idle ? "347xnull 6x3 1x0 6xnull" : "347xnull 6x4 6x1 1x0"));
  CHECK(runs(hour["waiting"]) == (other_is_idle ? "347xnull 7x5 6xnull" : "347xnull 13x5"));
}

TEST_CASE("the clock of the console does not matter for the counts") {
  RecordedOwner owner;
  owner.run(1min, 3);
  owner.pass(GENERATE(1s, 9s));
  owner.change("a", {.succeeded = 1, .waiting = 2});
  HistorySeries series(kMidnight + GENERATE(-1000s, 1s, 9s), {1h, 1min, 10s});
  CHECK(series.add_stored(owner.read(), {}).gaps.empty());
  const Json hour = series.json(false);
  std::uint64_t sum = 0;
  for (const Json& point : hour["succeeded"]) sum += point.is_null() ? 0 : point.get<unsigned>();
  CHECK(sum == 19);
  CHECK(hour["waiting"].back() == 2);
}

TEST_CASE("the console forgets the oldest answer beyond its limit") {
  console::KnownHistories known;
  const auto remember = [&](std::size_t queue) {
    known.remember({std::to_string(queue), {}, {}, {}, {}});
  };
  for (std::size_t i = 0; i < limits::kConsoleHistories; ++i) remember(i);
  remember(0);
  CHECK((known.of("0").size() == 1 && known.of("1").size() == 1));
  remember(limits::kConsoleHistories);
  CHECK((known.of("0").size() == 1 && known.of("1").empty()));
}

}  // namespace
}  // namespace headrace::history
