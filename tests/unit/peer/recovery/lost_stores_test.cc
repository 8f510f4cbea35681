// Nodes that return after the others have forgotten them, and nodes whose seeds have gone.
#include "core/base/pinned_address.h"
#include "core/engine/store_parts.h"
#include "headrace/limits/membership.h"
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

enum class AwayBy : std::uint8_t { kPause, kSuspend, kPartition };

bool warns_of_returned_store(const std::string& note) {
  return note.find("a schedule can fire twice") != std::string::npos;
}

// `owner` is the only seed of all other nodes.
struct SeedWorld : TravelWorld {
  TestPeer& join_worker(std::uint64_t number, bool is_leaf) {
    TestPeer& one = is_leaf ? add_leaf(number) : add(number, false);
    one.peer->add_consumer(now, {*TopicPattern::parse("*"), 1, {}});
    advance(3s);
    return one;
  }
  void shut_down(TestPeer& one) {
    one.peer->leave(now_at(one));
    settle();
    one.cut = true;
  }
  void retire_seed() {
    hand_over(owner, true);
    shut_down(owner);
    advance(3s);
  }
  void write_off(const TestPeer& store, TestPeer& at) {
    REQUIRE(call_at(at, call::ChangeSetting{{}, "$store." + store.id().hex(), Bytes("\xc2")}));
  }
  void separate_stores() {
    blocks = [](const TestPeer& from, const TestPeer& to, wire::Lane) {
      return from.peer->config().has_store && to.peer->config().has_store;
    };
  }
  // A store of another cluster with the same name takes the address of `gone`.
  TestPeer& add_stranger_at(TestPeer& gone) {
    configure = [&](PeerConfig& config) {
      config.seeds.clear();
      config.control_endpoint = gone.peer->config().control_endpoint;
    };
    TestPeer& stranger = add(99, true);
    configure = {};
    std::swap(peers.front(), peers.back());  // The first node at an address gets its frames.
    return stranger;
  }

  // Simulates only the first and the last 100 s of a long time.
  void pass(Nanos time) {
    if (time <= 30min) return advance(time);
    advance(100s);
    now.mono += time - 200s;
    now.wall += std::chrono::floor<Micros>(time - 200s);
    advance(100s);
  }
  void keep_away(TestPeer& one, AwayBy fault, Nanos time) {
    one.cut = true;
    one.frozen = fault != AwayBy::kPartition;
    pass(time);
    one.cut = one.frozen = false;
    if (fault == AwayBy::kSuspend) one.slept += time;
    if (fault == AwayBy::kPause) one.peer->held_up(now_at(one), time);
  }

  std::string state(const TestPeer& viewer, const TestPeer& subject) const {
    const auto rows = viewer.peer->members(now_at(viewer));
    const auto row = std::ranges::find(rows, subject.id(), &Member::id);
    return row == rows.end() ? "unknown" : row->state;
  }
  std::string why_not_ready(TestPeer& at) {
    call::NodeReport report;
    call::ProgressReport facts;
    const call::ReadReport question{{}, call::ReadReport::Probe::kAdd};
    REQUIRE(call::from_bytes(call_at(at, question).value(), report));
    REQUIRE(call::from_bytes(report.progress, facts));
    return facts.refusal;
  }
  bool meet_again(const TestPeer& a, const TestPeer& b) {
    const auto met = [&] { return state(a, b) == "alive" && state(b, a) == "alive"; };
    for (int seconds = 0; seconds < 150 && !met(); ++seconds) advance(1s);
    return met();
  }
  bool runs_job_of(TestPeer& worker, TestPeer& store) {
    const auto first = worker.started.size();
    const auto id = add_at(store);
    return run(worker, 1, first) == std::vector{id};
  }
};

}  // namespace

TEST_CASE_METHOD(SeedWorld, "A store works alone after its seed has retired or was forgotten") {
  share();
  if (GENERATE(true, false)) {
    retire_seed();
  } else {
    move(owner, other);
    owner.cut = true;
    write_off(owner, other);
  }
  REQUIRE(restart(other));
  advance(1900ms);  // A new store may answer at the seed's address.
  CHECK_FALSE(other.peer->store()->settings.up_to_date());
  advance(200ms);
  CHECK(other.peer->store()->settings.up_to_date());
  CHECK(other.peer->ready());
  CHECK(why_not_ready(other).empty());
  configure = [](PeerConfig& config) { config.seeds = {"c2"}; };
  CHECK(runs_job_of(join_worker(3, true), other));
}

TEST_CASE_METHOD(SeedWorld, "A store that has never joined is not ready until a seed answers") {
  owner.cut = true;
  TestPeer& fresh = add(3, true);
  advance(10s);
  REQUIRE(restart(fresh));
  for (const auto time : {100ms, 60'000ms}) {
    advance(time);
    CHECK_THAT(why_not_ready(fresh), Catch::Contains("none of the nodes in `join`"));
    CHECK_FALSE(fresh.peer->ready());
  }
  owner.cut = false;
  CHECK(until([&] { return why_not_ready(fresh).empty(); }));
}

TEST_CASE_METHOD(SeedWorld, "A worker and a store meet again after either has been away") {
  const bool is_leaf = GENERATE(false, true);
  const bool store_is_away = GENERATE(false, true);
  const auto fault = GENERATE(AwayBy::kPause, AwayBy::kSuspend, AwayBy::kPartition);
  const auto time = GENERATE(as<std::chrono::seconds>{}, 8s, 40s, 100s, 24h + 2min);
  CAPTURE(is_leaf, store_is_away, fault, time);
  TestPeer& one = join_worker(3, is_leaf);
  retire_seed();
  add_at(one);
  REQUIRE(run(one, 1).size() == 1);
  keep_away(store_is_away ? other : one, fault, time);
  REQUIRE(meet_again(one, other));
  const auto id = add_at(one);
  CHECK(run(one, 1, 1) == std::vector{id});
}

TEST_CASE_METHOD(SeedWorld, "Two stores share settings and jobs again after one has been away") {
  const auto fault = GENERATE(AwayBy::kPause, AwayBy::kSuspend, AwayBy::kPartition);
  const auto time = GENERATE(as<std::chrono::seconds>{}, 12s, 40s, 11min, 24h + 2min, 31 * 24h);
  const bool home_is_away = GENERATE(false, true);
  CAPTURE(fault, time, home_is_away);
  TestPeer& third = add(3, true);
  meet();
  share();
  move(owner, other);
  retire_seed();
  NewJob moved = new_job();
  moved.id = add_at(third);
  REQUIRE(call_at(other, call::ChangeSetting{wire::ChangeId::from_halves(1, 1), "x", "\x01"}));
  advance(2s);
  TestPeer& away = home_is_away ? other : third;
  away.cut = true;
  REQUIRE(call_at(other, call::ChangeSetting{wire::ChangeId::from_halves(1, 2), "x", {}}));
  add_at(third);
  keep_away(away, fault, time);

  REQUIRE(meet_again(other, third));
  CHECK(until([&] { return third.peer->store()->settings.find("x") == nullptr; }));
  CHECK(until([&] { return unfinished(third) == 0; }));
  other.cut = true;
  add_at(third, moved);  // Only its tombstone shows that this job exists.
  CHECK(unfinished(third) == 0);
  CHECK(unfinished(other) == 2);
}

TEST_CASE_METHOD(SeedWorld, "Two stores meet again after both have restarted during a partition") {
  TestPeer& third = add(3, true);
  meet();
  retire_seed();
  third.cut = true;
  start_again(other);
  start_again(third);
  advance(5min);
  third.cut = false;
  CHECK(meet_again(other, third));
}

TEST_CASE_METHOD(SeedWorld, "A worker finds a store that has left, and returns alone days later") {
  TestPeer& one = join_worker(3, GENERATE(false, true));
  shut_down(other);
  pass(49h);
  blocks = [&](const TestPeer& from, const TestPeer& to, wire::Lane) {
    return &from != &one && &to != &one;
  };
  other.cut = false;
  start_again(other);
  CHECK(meet_again(one, other));
}

TEST_CASE_METHOD(SeedWorld, "A leaf finds a store that had left before the leaf started") {
  shut_down(other);
  TestPeer& leaf = join_worker(3, true);
  shut_down(owner);
  other.cut = false;
  start_again(other);
  advance(5s);
  CHECK(state(leaf, other) == "alive");
}

TEST_CASE_METHOD(SeedWorld,
                 "A store warns of an offline store with its name, unless that has retired") {
  const bool has_retired = GENERATE(false, true), is_forgotten = GENERATE(false, true);
  advance(5s);
  has_retired ? retire_seed() : shut_down(owner);
  if (is_forgotten) REQUIRE(restart(other));  // Only the shared records have the name then.
  configure = [&](PeerConfig& config) {
    config.name = owner.peer->config().name;
    config.seeds = {"c2"};
  };
  const TestPeer& newcomer = add(3, true);
  advance(20s);
  const auto warnings = std::ranges::count_if(newcomer.notes, [&](const std::string& note) {
    return note.find("store's name, which has the ID " + owner.id().hex()) != std::string::npos;
  });
  CHECK(warnings == (has_retired ? 0 : 1));
}

TEST_CASE_METHOD(SeedWorld, "A worker tells a new store of the store that has had its address") {
  const bool is_leaf = GENERATE(false, true), is_killed = GENERATE(false, true);
  const auto pause = GENERATE(0s, 20s);  // Without a pause, a killed store still counts as live.
  CAPTURE(is_leaf, is_killed, pause);
  hand_over(other, true);
  shut_down(other);
  join_worker(3, is_leaf);
  if (!is_killed) shut_down(owner);
  owner.cut = true;
  advance(pause);
  TestPeer& fresh = add_stranger_at(owner);
  const auto knows_old_store = [&] {
    return fresh.peer->store()->replaced_stores.contains(owner.id());
  };
  REQUIRE(until(knows_old_store));
  start_again(fresh);  // The list is not stored.
  CHECK(until(knows_old_store));
}

TEST_CASE_METHOD(SeedWorld, "A worker uses a store at a new address once its owner is forgotten") {
  const bool is_leaf = GENERATE(false, true);
  const auto pause = GENERATE(as<std::chrono::seconds>{}, 0s, 20s, 25h);
  CAPTURE(is_leaf, pause);
  hand_over(other, true);
  shut_down(other);
  configure = [](PeerConfig& config) { config.seeds = {"c1", "c9"}; };
  TestPeer& one = join_worker(3, is_leaf);
  add_at(one);
  REQUIRE(run(one, 1).size() == 1);
  owner.cut = true;
  pass(pause);
  configure = [](PeerConfig& config) { config.seeds.clear(); };
  TestPeer& fresh = add(9, true);
  REQUIRE(meet_again(one, fresh));
  const auto is_listed = [&] {
    const auto view = call_at(fresh, call::ViewQueues{});
    const auto old = std::ranges::find(view->owners, owner.id(), &OwnerInfo::id);
    return old != view->owners.end() && old->away;
  };
  REQUIRE(until(is_listed));
  write_off(owner, fresh);
  advance(5s);
  const auto id = add_at(one);
  CHECK(run(one, 1, 1) == std::vector{id});
}

TEST_CASE_METHOD(SeedWorld, "A store that has met a worker's offline owner has not replaced it") {
  TestPeer& one = join_worker(3, GENERATE(false, true));
  add_at(one);
  owner.cut = true;
  if (GENERATE(false, true)) REQUIRE(restart(other));  // Only the shared records know the owner.
  advance(1min);
  CHECK(other.peer->store()->replaced_stores.empty());
}

TEST_CASE_METHOD(SeedWorld, "A worker abandons the jobs of a store that is away for a day") {
  TestPeer& one = join_worker(3, GENERATE(false, true));
  add_at(other);
  REQUIRE(until([&] { return one.started.size() == 1; }));
  other.cut = true;
  finish(one, 0);
  pass(23h);
  CHECK(one.events.forgotten.empty());
  pass(1h + 2min);
  CHECK(one.events.forgotten == std::vector{other.id()});
  CHECK(one.peer->idle());
}

TEST_CASE("Members without any store meet again after their seed has gone") {
  PeerWorld w;
  TestPeer& seed = w.add(1, false);
  TestPeer& one = w.add(2, false);
  w.add(3, false);
  w.meet();
  seed.cut = one.cut = true;
  w.advance(3min);
  one.cut = false;
  CHECK(w.until([&] { return one.peer->live_members() == 2; }));
}

TEST_CASE_METHOD(SeedWorld, "Leaves and stores stop trying a retired or forgotten store") {
  const TestPeer& leaf = join_worker(3, true);
  const bool retires = GENERATE(true, false);
  if (retires) hand_over(other, true);
  shut_down(other);
  if (!retires) write_off(other, owner);
  advance(70s);
  CHECK(state(leaf, other) == "unknown");
  std::size_t dials = 0;
  observes = [&](TestPeer&, const Action& action) {
    dials += std::holds_alternative<SendEndpoint>(action) || std::holds_alternative<Reach>(action);
  };
  advance(5min);
  CHECK(dials == 0);
}

TEST_CASE_METHOD(SeedWorld, "A leaf serves a forgotten store that returns alone at a seed") {
  TestPeer& leaf = join_worker(3, true);
  owner.cut = true;
  advance(20s);
  write_off(owner, other);
  advance(GENERATE(5s, 300s));
  separate_stores();
  owner.cut = false;
  start_again(owner);
  CHECK(runs_job_of(leaf, owner));
  CHECK(state(other, owner) != "alive");
  advance(1min);
  CHECK(std::ranges::count_if(leaf.notes, warns_of_returned_store) == 1);
}

TEST_CASE_METHOD(SeedWorld, "A leaf does not warn of a forgotten store that returns and joins") {
  const TestPeer& leaf = join_worker(3, true);
  owner.cut = true;
  advance(20s);
  write_off(owner, other);
  advance(5s);
  blocks = [&](const TestPeer& from, const TestPeer& to, wire::Lane) {
    return &from == &other && &to == &leaf;
  };
  owner.cut = false;
  start_again(owner);
  advance(1s);
  REQUIRE(state(leaf, owner) == "alive");
  blocks = {};
  advance(1min);
  CHECK(state(other, owner) == "alive");
  CHECK(std::ranges::none_of(leaf.notes, warns_of_returned_store));
}

TEST_CASE_METHOD(SeedWorld, "A leaf serves no other cluster at the seed of a retired store") {
  const TestPeer& leaf = join_worker(3, true);
  retire_seed();
  advance(2min);
  separate_stores();
  const TestPeer& stranger = add_stranger_at(owner);
  advance(2min);
  CHECK(state(leaf, stranger) == "unknown");
}

TEST_CASE_METHOD(SeedWorld, "A worker prefers any other store to one that is written off") {
  const bool is_leaf = GENERATE(false, true), has_two_seeds = GENERATE(false, true);
  CAPTURE(is_leaf, has_two_seeds);
  write_off(owner, other);
  advance(5s);
  if (has_two_seeds) configure = [](PeerConfig& config) { config.seeds = {"c1", "c2"}; };
  NewJob job = new_job();
  job.not_before = now.wall + 1h;
  add_at(join_worker(3, is_leaf), job);
  CHECK(unfinished(other) == 1);

  REQUIRE(call_at(other, call::ChangeSetting{{}, "$store." + owner.id().hex(), {}}));
  advance(5s);
  add_at(join_worker(4, is_leaf), job);
  CHECK(unfinished(owner) == 1);
}

TEST_CASE_METHOD(SeedWorld, "Nobody joins another cluster at the address of an absent store") {
  const TestPeer& leaf = join_worker(3, true);
  configure = [&](PeerConfig& config) {
    config.seeds = {"c7", PinnedAddress{other.id(), "c2"}.text()};
  };
  if (GENERATE(true, false)) shut_down(other);
  other.cut = true;
  TestPeer& pinned = join_worker(4, true);
  const TestPeer& stranger = add_stranger_at(other);
  advance(5min);
  pass(25h);
  CHECK(stranger.peer->members(now).size() == 1);
  CHECK(state(leaf, stranger) == "unknown");
  CHECK_FALSE(pinned.peer->ready());

  peers.erase(peers.begin());
  other.cut = false;
  start_again(other);
  CHECK(state(other, pinned) == "alive");
  CHECK(meet_again(pinned, owner));
}

TEST_CASE_METHOD(SeedWorld, "A restarted store joins no other cluster at a remembered address") {
  configure = [](PeerConfig& config) { config.remembered = {"c2"}; };
  TestPeer& third = add(3, true);
  meet();
  other.cut = true;
  const TestPeer& stranger = add_stranger_at(other);
  start_again(third);
  advance(2min);
  CHECK(stranger.peer->members(now).size() == 1);
}

TEST_CASE_METHOD(SeedWorld, "A leaf follows a new store at the address of its seed") {
  const TestPeer& leaf = join_worker(3, true);
  other.cut = owner.cut = true;
  CHECK(meet_again(leaf, add_stranger_at(owner)));
}

TEST_CASE_METHOD(SeedWorld, "A leaf keeps a limited number of stores that are away for a day") {
  const std::size_t count = limits::kRememberedStores + GENERATE(0U, 1U);
  configure = [&](PeerConfig& config) {
    for (std::uint64_t i = 0; i < count; ++i)
      config.seeds.push_back(PinnedAddress{NodeId::from_halves(9, i), "nowhere"}.text());
  };
  const TestPeer& leaf = join_worker(3, true);
  CHECK(leaf.peer->members(now).size() == 3 + count);
  pass(25h);
  CHECK(leaf.peer->members(now).size() == 3 + limits::kRememberedStores);
}

}  // namespace headrace
