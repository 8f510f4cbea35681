// A restored copy of a store supersedes its original, whatever the clocks and incarnations say.
#include "core/job_store/numbering.h"
#include "core/job_store/rows.h"
#include "core/store/meta.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

// A witness with a store, and an original with one waiting job, which is copied and then cut off.
struct Restores {
  Restores() {
    start(original, "original", false);
    w.meet();
    REQUIRE(answer(original, call::AddJobs{false, {new_job()}}));
    const auto snapshot = original.store.snapshot();
    const auto cursor = (*snapshot)->cursor();
    for (cursor->seek({}); cursor->valid(); cursor->next()) {
      backup.put(cursor->key(), cursor->value());
    }
    original.cut = true;
  }

  // Each start has a higher incarnation than all before it, as on machines with good clocks.
  void start(TestPeer& one, const std::string& place, bool moved) {
    PeerConfig config = original.peer->config();
    config.incarnation = ++incarnation;
    config.seed = incarnation;
    config.control_endpoint = place == "original" ? "c2" : "c-" + place;
    config.place = place;
    config.moved = moved;
    one.peer = std::make_unique<Peer>(config, one.events);
    one.reached.clear();
    one.reads.clear();
    one.started.clear();
    one.cut = false;
    REQUIRE(one.peer->open(w.now_at(one), one.store.snapshot().value().get()));
  }

  TestPeer& restore(const std::string& place, bool moved, Micros clock_ahead = {}) {
    TestPeer& copy = *w.peers.emplace_back(std::make_unique<TestPeer>());
    REQUIRE(copy.store.write(backup, true));
    copy.clock_ahead = clock_ahead;
    start(copy, place, moved);
    w.advance(3s);
    return copy;
  }

  void consume(TestPeer& one) const {
    one.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  }

  Result<Answer> answer(TestPeer& one, call::Any call) {
    const auto number = w.next_call();
    one.peer->ask(w.now_at(one), number, std::move(call), w.now.mono + 30s);
    w.settle();
    REQUIRE(w.until([&] { return one.answers.contains(number); }));
    return one.answers.at(number);
  }

  bool is_superseded(TestPeer& one) {
    const auto added = answer(one, call::AddJobs{false, {new_job()}});
    if (added) return false;
    CHECK(added.error().code == Code::kForbidden);
    CHECK_THAT(added.error().message, Catch::Contains("superseded"));
    return true;
  }

  Incarnation known_to_witness() const { return witness.reached.at(original.id()).incarnation; }

  PeerWorld w;
  TestPeer& witness = w.add(1, true);
  TestPeer& original = w.add(2, true);
  Incarnation incarnation = 2'000;
  WriteBatch backup;
};

}  // namespace

TEST_CASE("An original that starts beside its restored copy does nothing and displaces nobody") {
  Restores site;
  const bool moved = GENERATE(true, false);
  // Its clock may be far behind or ahead.
  auto& copy = site.restore("copy", moved, GENERATE(-1, 1) * std::chrono::hours{24 * 365 * 49});
  if (!moved) site.w.advance(10s);
  site.start(site.original, "original", false);
  site.consume(site.original);
  CHECK(site.is_superseded(site.original));
  for (int i = 0; i < 20; ++i) {
    site.w.advance(500ms);
    REQUIRE(site.known_to_witness() == copy.peer->config().incarnation);
  }
  CHECK(site.original.started.empty());
  CHECK(site.original.peer->members(site.w.now).front().state == "duplicate");
  CHECK(copy.peer->members(site.w.now).front().state == "alive");
  CHECK_FALSE(site.is_superseded(copy));
}

TEST_CASE("Other stores remember a generation through restarts, and so does the original") {
  Restores site;
  site.restore("copy", true).cut = true;
  REQUIRE(site.w.restart(site.witness));
  site.start(site.original, "original", false);
  CHECK(site.is_superseded(site.original));

  site.witness.cut = true;
  site.start(site.original, "original", false);
  site.consume(site.original);
  site.w.advance(5s);
  CHECK(site.is_superseded(site.original));
  CHECK(site.original.started.empty());
}

TEST_CASE("A node whose stores are all silent works after two seconds, until it hears of a copy") {
  Restores site;
  auto& copy = site.restore("copy", true);
  site.start(site.original, "original", false);
  site.original.cut = true;
  site.consume(site.original);
  site.w.advance(1900ms);
  CHECK(site.original.started.empty());
  site.w.advance(200ms);
  CHECK(site.original.started.size() == 1);

  site.original.cut = false;
  site.w.advance(6s);
  CHECK(site.is_superseded(site.original));
  CHECK(site.known_to_witness() == copy.peer->config().incarnation);
}

TEST_CASE("A second restore of one backup supersedes the first, even with a clock that is behind") {
  Restores site;
  auto& first = site.restore("first", true);
  first.cut = true;
  auto& second = site.restore("second", true, -std::chrono::hours{24 * 365});
  CHECK_FALSE(site.is_superseded(second));
  site.start(first, "first", false);
  CHECK(site.is_superseded(first));
  CHECK(site.known_to_witness() == second.peer->config().incarnation);
}

TEST_CASE("A backup that is opened beside the running original does not supersede it") {
  Restores site;
  site.original.cut = false;
  auto& opened = site.restore("look", false);
  site.w.advance(30s);
  opened.cut = true;
  site.start(site.original, "original", false);
  CHECK_FALSE(site.is_superseded(site.original));
}

TEST_CASE("A store that moves at every start keeps views to spare") {
  MemoryStore store;
  WriteBatch batch;
  meta::set_place(batch, "before");
  REQUIRE(store.write(batch, true));
  Random random(1);
  const auto open = [&] {
    Turn turn(Now{}, 0);
    job::Numbering numbering;
    REQUIRE(numbering.open(turn, *store.snapshot().value(), NodeId::from_halves(1, 1)));
    return numbering.view();
  };
  REQUIRE(job::renumber_if_moved(store, "before", true, random));
  CHECK(open() == 1);
  REQUIRE(job::renumber_if_moved(store, "elsewhere", false, random));
  CHECK(open() > 500'000);
  for (int moves = 0; moves < 1'100; ++moves) {
    REQUIRE(job::renumber_if_moved(store, "elsewhere", false, random));
  }
  CHECK(open() < 1U << 29);

  // Some 9,000 moves lead this far. The remaining views must last for millions of starts.
  constexpr std::uint64_t kFar = (1U << 29) - (1U << 24);
  WriteBatch far;
  job::put_number(far, keys::view(kFar), 0);
  REQUIRE(store.write(far, true));
  REQUIRE(job::renumber_if_moved(store, "elsewhere", false, random));
  CHECK(open() == kFar + 2);
}

}  // namespace headrace
