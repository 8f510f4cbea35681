// The adds of a node without a store reach its owner in order, and as soon as they can.
#include "core/call/add_order.h"

#include <numeric>

#include "core/job/owner/tables/caller_order.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/fields.h"
#include "tests/unit/call_bytes.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

struct Adders {
  Adders() { w.meet(); }

  // Each job's topic is its number.
  void submit(unsigned count) {
    for (unsigned i = 0; i < count; ++i) {
      call::AddJobs add{false, {new_job(std::to_string(++submitted))}};
      bare.peer->ask(w.now, submitted, std::move(add), w.now.mono + 60s);
    }
    w.settle();
  }

  void check_stored_in_order() {
    REQUIRE(w.until([&] { return bare.answers.size() == submitted; }));
    for (const auto& [number, answer] : bare.answers) CHECK(answer);
    owner.peer->ask(w.now, 1,
                    call::FindJobs{{.limit = limits::kFindLimit}, {JobQuery::Detail::kBrief}},
                    kNever);
    w.settle();
    std::vector<CallNumber> stored;
    for (const auto& job : std::get<FoundJobs>(*owner.answers.at(1)).jobs) {
      stored.push_back(std::stoul(job.topic));
    }
    std::vector<CallNumber> expected(submitted);
    std::iota(expected.begin(), expected.end(), 1);
    CHECK(stored == expected);
  }

  PeerWorld w;
  TestPeer& owner = w.add(1, true);
  TestPeer& bare = w.add(2, false);
  CallNumber submitted = 0;
};

std::vector<std::uint64_t> sent_by(call::AddOrder& order, MonoTime now) {
  std::vector<std::uint64_t> numbers;
  while (const auto next = order.next(now)) numbers.push_back(next->number);
  return numbers;
}

}  // namespace

TEST_CASE("Adds keep their order when the owner restarts while they go on") {
  Adders site;
  site.owner.cut = true;
  for (int i = 0; i < 15; ++i) {
    site.submit(3);
    site.w.advance(90ms);
  }
  REQUIRE(site.w.restart(site.owner));
  site.owner.cut = false;
  for (int i = 0; i < 40; ++i) {
    site.submit(3);
    site.w.advance(90ms);
  }
  site.check_stored_in_order();
}

TEST_CASE("A node's repeat fails if a restart has lost its refusal and its key has a later job") {
  Adders site;
  const auto add = [&](const char* key) {
    NewJob job = new_job("step");
    job.extras.edit().key = key;
    site.bare.peer->ask(site.w.now, ++site.submitted, call::AddJobs{false, {job}},
                        site.w.now.mono + 60s);
    site.w.settle();
  };
  site.w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kAnswer; };
  site.owner.peer->set_room(false);
  add("a");
  add("b");
  site.owner.peer->set_room(true);
  if (GENERATE(false, true)) site.w.loses = {};  // The later add is then acknowledged.
  add("a");
  REQUIRE(site.w.restart(site.owner));
  site.w.loses = {};
  REQUIRE(site.w.until([&] { return site.bare.answers.size() == 3; }));
  REQUIRE_FALSE(site.bare.answers.at(1));
  CHECK_THAT(site.bare.answers.at(1).error().message, Catch::Contains("a later job"));
  CHECK(site.bare.answers.at(2));
  CHECK(site.bare.answers.at(3));
}

TEST_CASE("An owner writes marks only while an earlier add may be missing, and bounds them") {
  job::Queues queues(std::make_shared<job::QueueTable>());
  job::CallerOrder order(queues);
  Turn turn;
  NewJob job = new_job("step");
  job.extras.edit().key = "a";
  const auto writes = [&](const call::AddLabel& label) {
    turn.wall += 1ms;
    order.on_new_job(turn, label, job);
    order.on_complete(turn, label);
    return !turn.end().commits.empty();
  };
  CHECK_FALSE(writes({1, 5, 5}));
  CHECK_FALSE(writes({1, 6, 5}));
  if (GENERATE(false, true)) {  // A restart would lose this job.
    job.level = Level::kMemory;
    CHECK_FALSE(writes({1, 7, 5}));
    job.level = Level::kDisk;
  }
  CHECK(writes({1, 8, 5}));
  CHECK_FALSE(order.check({1, 7, 5}, job));
  CHECK(order.check({2, 7, 5}, job));
  SECTION("The caller has got its answers") {
    CHECK(writes({1, 9, 8}));
    CHECK_FALSE(writes({1, 10, 8}));
  }
  SECTION("Too many other callers have marks") {
    std::uint64_t caller = 1;
    while (caller <= 2 * limits::kOrderedCallers) writes({++caller, 2, 1});
    CHECK_FALSE(order.check({caller - limits::kOrderedCallers + 1, 1, 1}, job));
  }
  CHECK(order.check({1, 7, 5}, job));
}

TEST_CASE("Adds keep their order when some of them and some answers are lost") {
  Adders site;
  Random random(7);
  site.w.loses = [&](BytesView message) {
    const auto kind = kind_of(message);
    return (kind == call::AddJobs::kKind || kind == wire::Kind::kAnswer) && random.chance(0.05);
  };
  for (int i = 0; i < 60; ++i) {
    site.submit(2);
    site.w.advance(70ms);
  }
  site.check_stored_in_order();
}

TEST_CASE("A new add does not overtake a repeated one that the owner looks up on disk") {
  Adders site;
  site.w.loses = [](BytesView message) { return kind_of(message) == call::AddJobs::kKind; };
  site.submit(2);
  site.w.loses = {};
  site.owner.reads_stand_still = true;
  site.w.advance(1100ms);
  site.submit(2);
  site.owner.reads_stand_still = false;
  site.check_stored_in_order();
}

TEST_CASE("An add that has timed out does not hold up the later ones") {
  Adders site;
  site.w.loses = [](BytesView message) { return kind_of(message) == call::AddJobs::kKind; };
  site.bare.peer->ask(site.w.now, 99, call::AddJobs{false, {new_job()}}, site.w.now.mono + 500ms);
  site.w.settle();
  site.w.loses = {};
  site.submit(2);
  site.w.advance(1100ms);
  CHECK(site.bare.answers.at(99).error().code == Code::kOutcomeUnknown);
  site.bare.answers.erase(99);
  CHECK(site.bare.answers.size() == 2);
  site.check_stored_in_order();
}

TEST_CASE("A node ignores a client's transaction until the one before it has arrived") {
  Adders site;
  const auto second = test::encoded(2, call::Transact{.follows = 1});
  CHECK(site.w.ask(site.owner, second).empty());
  CHECK(site.w.ask(site.owner, test::encoded(1, call::Transact{})).size() == 1);
  CHECK(site.w.ask(site.owner, second).size() == 1);
}

TEST_CASE("The first calls of a node without a store leave when it meets its owner") {
  PeerWorld w;
  const bool seed_has_store = GENERATE(true, false);
  w.add(1, seed_has_store);
  if (!seed_has_store) w.add(2, true);
  w.meet();
  auto& bare = w.add(3, false);
  bare.peer->ask(w.now, 1, call::AddJobs{false, {new_job()}}, w.now.mono + 5s);
  bare.peer->ask(w.now, 2, call::FindJobs{}, w.now.mono + 5s);
  w.advance(500ms);  // Gossip must tell an owner that is no seed of the newcomer.
  REQUIRE(bare.answers.size() == 2);
  CHECK(bare.answers.at(1));
  CHECK(bare.answers.at(2));
}

TEST_CASE("No more adds are in flight than a node accepts, and few are repeated at a time-out") {
  call::AddOrder order;
  const MonoTime now{1h};
  for (std::uint64_t number = 1; number <= limits::kClientCalls + 1; ++number) {
    order.open(number, call::AddJobs{false, {new_job()}});
  }
  CHECK(sent_by(order, now).size() == limits::kClientCalls);
  order.answered(now + 900ms, 1);
  CHECK(sent_by(order, now + 900ms) == std::vector<std::uint64_t>{limits::kClientCalls + 1});
  CHECK(order.repeat_at() == now + 1900ms);
  order.time_out();
  const auto repeated = sent_by(order, now + 1900ms);
  REQUIRE_FALSE(repeated.empty());
  CHECK(repeated.size() <= (256 << 10) / sizeof(NewJob));
  CHECK(repeated.front() == 2);
}

TEST_CASE("Each job of a joined add counts as an add in flight") {
  call::AddOrder order;
  const call::AddJobs add{.jobs = std::vector(limits::kJoinedAdds, new_job()), .joined = true};
  const std::size_t fit = limits::kClientCalls / limits::kJoinedAdds;
  for (std::uint64_t number = 1; number <= fit + 1; ++number) order.open(number, add);
  CHECK(sent_by(order, MonoTime{1h}).size() == fit);
  order.answered(MonoTime{1h}, 1);
  CHECK(sent_by(order, MonoTime{1h}).size() == 1);
}

TEST_CASE("A receiver remembers an active caller among any number of others") {
  call::AddGate gate;
  CHECK_FALSE(gate.passes("steady", 2, 1));
  for (std::uint64_t number = 1; number <= 20; ++number) {
    CHECK(gate.passes("steady", number, number - 1));
    for (std::uint64_t other = 0; other < 1'000; ++other) {
      gate.passes(std::to_string(number * 1'000 + other), 1, 0);
    }
  }
  CHECK_FALSE(gate.passes("1000", 2, 1));  // It was forgotten, and starts again from its oldest.
}

}  // namespace headrace
