// Leaves: how they find the stores, and how a leaf and a store judge each other.
#include <algorithm>

#include "core/base/random.h"
#include "core/wire/leaf.h"
#include "headrace/limits/membership.h"
#include "tests/unit/metric.h"
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

struct LeafWorld : JobWorld {
  TestPeer& leaf_worker(std::uint64_t number) {
    TestPeer& leaf = add_leaf(number);
    leaf.peer->add_consumer(now, {*TopicPattern::parse("*"), 1, {}});
    settle();
    return leaf;
  }

  // "unknown" if `viewer` does not list `subject`.
  std::string state(const TestPeer& viewer, const TestPeer& subject) const {
    const auto rows = viewer.peer->members(now);
    const auto row = std::ranges::find(rows, subject.id(), &Member::id);
    return row == rows.end() ? "unknown" : row->state;
  }

  static std::size_t logged(const TestPeer& one, std::string_view text) {
    return static_cast<std::size_t>(std::ranges::count_if(
        one.notes, [&](const std::string& note) { return note.find(text) != std::string::npos; }));
  }
};

}  // namespace

TEST_CASE_METHOD(LeafWorld, "A leaf runs the jobs of every store, and only stores know it") {
  TestPeer& second = add(2, true);
  const TestPeer& member = add(3, false);
  meet();
  TestPeer& leaf = leaf_worker(4);
  const TestPeer& other = add_leaf(5);
  settle();  // No timer has fired.
  CHECK(leaf.peer->ready());
  CHECK(state(owner, leaf) == "alive");
  CHECK(state(second, leaf) == "alive");
  CHECK(owner.peer->members(now).back().leaf);
  CHECK(owner.peer->members(now).back().endpoint.empty());

  const auto first_job = add_jobs(1).at(0);
  second.peer->ask(now, next_call(), call::AddJobs{false, {new_job()}}, kNever);
  REQUIRE(until([&] { return leaf.started.size() == 1; }));
  finish(leaf, 0);
  REQUIRE(until([&] { return leaf.started.size() == 2; }));
  finish(leaf, 1);
  CHECK(info(first_job).state == JobState::kSucceeded);

  advance(30s);
  CHECK(state(member, leaf) == "unknown");
  CHECK(state(leaf, member) == "unknown");
  CHECK(state(leaf, other) == "unknown");
  CHECK(leaf.notes.empty());
}

TEST_CASE_METHOD(LeafWorld, "A leaf finds the stores through a seed that has no store") {
  add(2, false);
  meet();
  configure = [](PeerConfig& config) { config.seeds = {"c2"}; };
  TestPeer& leaf = leaf_worker(3);
  const auto call = next_call();
  leaf.peer->ask(now, call, call::AddJobs{false, {new_job()}}, now.mono + 30s);
  settle();
  CHECK(leaf.answers.at(call).has_value());
  CHECK(leaf.started.size() == 1);
}

TEST_CASE_METHOD(LeafWorld, "An idle leaf sends six messages to a store in five seconds") {
  leaf_worker(2);
  advance(10s);
  seen.clear();
  advance(50s);
  CHECK(std::ranges::count(seen, owner.id(), &std::pair<NodeId, Bytes>::first) == 60);
}

TEST_CASE_METHOD(LeafWorld, "A silent leaf is suspect after 3 s, dead after 6 s, and may return") {
  TestPeer& leaf = leaf_worker(2);
  add_jobs(1);
  const TestPeer& spare = leaf_worker(3);
  REQUIRE(leaf.started.size() == 1);
  leaf.cut = true;
  advance(2900ms);
  CHECK(state(owner, leaf) == "alive");
  advance(400ms);
  CHECK(state(owner, leaf) == "suspect");
  advance(2600ms);
  CHECK(spare.started.empty());
  advance(400ms);
  CHECK(state(owner, leaf) == "dead");
  CHECK(spare.started.size() == 1);
  advance(1s);
  CHECK(state(leaf, owner) == "dead");

  advance(GENERATE(0s, 120s));  // The store forgets a dead leaf after a minute.
  leaf.cut = false;
  advance(2s);
  CHECK(state(owner, leaf) == "alive");
  CHECK(state(leaf, owner) == "alive");
  finish(leaf, 0);
  add_jobs(1);
  CHECK(until([&] { return leaf.started.size() == 2; }));
}

TEST_CASE_METHOD(LeafWorld,
                 "A leaf is dead 2 s after its connection closes, unless it dials again") {
  TestPeer& leaf = leaf_worker(2);
  advance(100ms);
  leaf.cut = GENERATE(false, true);
  close_connection(leaf, owner);
  CHECK(state(owner, leaf) == "suspect");
  advance(2300ms);
  CHECK(state(owner, leaf) == (leaf.cut ? "dead" : "alive"));
}

TEST_CASE_METHOD(LeafWorld, "A store that was paused blames no leaf") {
  const TestPeer& leaf = leaf_worker(2);
  now.mono += 20s;
  owner.peer->held_up(now, 20s);
  owner.peer->tick(now);
  CHECK(state(owner, leaf) == "alive");
}

TEST_CASE_METHOD(LeafWorld, "A leaf's replacement gets the jobs of the earlier process at once") {
  set({{"type", "ordered"}});
  TestPeer& leaf = leaf_worker(2);
  add_jobs(1);
  REQUIRE(leaf.started.size() == 1);
  REQUIRE(restart(leaf));
  leaf.peer->add_consumer(now, {*TopicPattern::parse("*"), 1, {}});
  advance(100ms);
  CHECK(leaf.started.size() == 2);
}

TEST_CASE_METHOD(LeafWorld, "A leaf with a lower incarnation than its predecessor is told so") {
  TestPeer& leaf = leaf_worker(2);
  leaf.cut = true;
  Incarnation above = 0;
  observes = [&](TestPeer&, const Action& action) {
    if (const auto* needed = std::get_if<IncarnationNeeded>(&action)) above = needed->above;
  };
  configure = [](PeerConfig& config) { config.incarnation = 5; };
  const TestPeer& late = leaf_worker(2);
  CHECK(above == leaf.peer->config().incarnation);
  CHECK_FALSE(late.peer->ready());
}

TEST_CASE_METHOD(LeafWorld, "A store that has restarted waits 15 s for a leaf with a job") {
  TestPeer& leaf = leaf_worker(2);
  const auto id = add_jobs(1).at(0);
  const TestPeer& spare = leaf_worker(3);
  REQUIRE(leaf.started.size() == 1);
  leaf.cut = true;
  REQUIRE(restart(owner));
  advance(12s);
  REQUIRE(state(owner, spare) == "alive");
  const bool returns = GENERATE(true, false);
  leaf.cut = !returns;
  advance(4s);
  CHECK(spare.started.size() == (returns ? 0 : 1));
  if (!returns) return;
  finish(leaf, 0);
  CHECK(until([&] { return info(id).state == JobState::kSucceeded; }));
}

TEST_CASE_METHOD(LeafWorld, "A store that has restarted waits for a leaf at most one lease") {
  set({{"lease", 10}});
  TestPeer& leaf = leaf_worker(2);
  add_jobs(1);
  const TestPeer& spare = leaf_worker(3);
  REQUIRE(leaf.started.size() == 1);
  leaf.cut = true;
  REQUIRE(restart(owner));
  advance(9s);
  REQUIRE(state(owner, spare) == "alive");
  CHECK(spare.started.empty());
  advance(3s);
  CHECK(spare.started.size() == 1);
}

TEST_CASE_METHOD(LeafWorld, "A leaf's running job survives a restart of its store") {
  TestPeer& leaf = leaf_worker(2);
  const auto id = add_jobs(1).at(0);
  owner.cut = true;
  advance(GENERATE(0s, 10s));
  REQUIRE(restart(owner));
  owner.cut = false;
  advance(1100ms);
  CHECK(state(owner, leaf) == "alive");
  finish(leaf, 0);
  CHECK(until([&] { return info(id).state == JobState::kSucceeded; }));
  CHECK(leaf.started.size() == 1);
}

TEST_CASE_METHOD(LeafWorld,
                 "A leaf learns of a new store at once, and hangs up on one that leaves") {
  TestPeer& leaf = leaf_worker(2);
  TestPeer& second = add(3, true);
  settle();
  CHECK(state(second, leaf) == "alive");
  second.peer->leave(now);
  settle();
  CHECK(state(leaf, second) == "left");
  CHECK_FALSE(leaf.reached.contains(second.id()));
  leaf.peer->leave(now);
  settle();
  CHECK(state(owner, leaf) == "left");
}

TEST_CASE_METHOD(LeafWorld, "Many leaves spread their connections to a new store") {
  for (std::uint64_t number = 10; number < 110; ++number) add_leaf(number);
  meet();
  const TestPeer& second = add(2, true);
  advance(60ms);
  CHECK(second.peer->live_leaves() > 10);
  CHECK(second.peer->live_leaves() < 90);
  advance(100ms);  // 68 leaves are beyond the first 32, and each adds 2 ms.
  CHECK(second.peer->live_leaves() == 100);
}

TEST_CASE_METHOD(LeafWorld, "A leaf finds a store again that the other stores hold for dead") {
  TestPeer& second = add(2, true);
  meet();
  const TestPeer& leaf = leaf_worker(3);
  second.cut = true;
  advance(60s);
  REQUIRE(state(leaf, second) == "dead");
  second.cut = false;
  blocks = [&](const TestPeer& from, const TestPeer& to, wire::Lane) {
    return &from != &leaf && &to != &leaf;
  };
  advance(21s);
  CHECK(state(owner, second) == "dead");
  CHECK(state(leaf, second) == "alive");
}

TEST_CASE_METHOD(LeafWorld,
                 "A leaf that cannot reach the data port is not admitted, and says why") {
  blocks = [](const TestPeer&, const TestPeer&, wire::Lane lane) {
    return lane == wire::Lane::kData;
  };
  const TestPeer& leaf = leaf_worker(2);
  advance(60s);
  CHECK(state(owner, leaf) == "unknown");
  CHECK_FALSE(leaf.peer->ready());
  CHECK(logged(leaf, "its data port, d1") == 1);
  blocks = {};
  advance(2s);
  CHECK(leaf.peer->ready());
}

TEST_CASE_METHOD(LeafWorld, "A leaf names the reason why it cannot join") {
  const auto [cluster, seed, reason] = GENERATE(table<std::string, std::string, std::string>(
      {{"other", "c1", "it belongs to the cluster"}, {"default", "c9", "no node answers there"}}));
  configure = [&, cluster = cluster, seed = seed](PeerConfig& config) {
    config.cluster = cluster;
    config.seeds = {seed};
  };
  const TestPeer& leaf = leaf_worker(2);
  advance(30s);
  CHECK(logged(leaf, reason) == 1);
  CHECK(state(owner, leaf) == "unknown");
  CHECK_FALSE(leaf.peer->ready());
}

TEST_CASE("A store admits leaves up to its limit, and then forgets dead ones to make room") {
  Random random(1);
  Membership store({.id = NodeId::from_halves(1, 1),
                    .incarnation = 1,
                    .about = {},
                    .profile = {},
                    .seeds = {},
                    .remembered = {}},
                   random);
  LeafTable& leaves = store.leaves();
  MonoTime time{1h};
  const auto about = std::make_shared<const wire::Description>();
  const auto admit = [&](std::uint64_t number) {
    const Bytes route = std::to_string(number);
    const LeafSource from{NodeId::from_halves(2, number), 1, route, {}};
    const wire::Update self{wire::UpdateKind::kAlive, from.id, {1, 0}, {}, 1, about};
    return leaves.on_hello(time, from, {1, {}, self, "advert"}) &&
           leaves.on_ping(time, from, wire::Lane::kData, {});
  };
  std::size_t admitted = 0;
  for (std::uint64_t number = 0; number <= limits::kLeaves; ++number) admitted += admit(number);
  CHECK(admitted == limits::kLeaves);
  leaves.tick(time += 7s);
  CHECK(admit(limits::kLeaves));
  CHECK(leaves.all().size() == limits::kLeaves);
  CHECK(leaves.live() == 1);
  leaves.invariants();
}

TEST_CASE_METHOD(LeafWorld,
                 "Damaged messages of a leaf disturb neither the store nor other leaves") {
  TestPeer& sender = add_leaf(2);
  TestPeer& leaf = leaf_worker(3);
  advance(2s);
  std::vector<Bytes> samples{wire::encode_leaf(wire::Leave{}), wire::encode_leaf(wire::LeafView{1}),
                             wire::encode_leaf(wire::LeafAck{})};
  for (const auto& [to, message] : seen) samples.push_back(message);
  Random random(GENERATE(1U, 2U, 3U));
  for (int round = 0; round < 500; ++round) {
    Bytes message = samples.at(random.below(samples.size()));
    for (auto left = random.below(3); left > 0; --left)
      message.at(random.below(message.size())) = static_cast<char>(random.next());
    send_as_leaf(sender, owner, {message});
  }
  CHECK(test::metric(*owner.peer, "leaf_messages_refused_total") > 0);
  CHECK(owner.peer->live_members() == 1);
  CHECK(state(owner, leaf) == "alive");
  add_jobs(1);
  CHECK(leaf.started.size() == 1);
}

}  // namespace headrace
