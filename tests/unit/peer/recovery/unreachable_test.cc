// Consumers that are members, but that the owner of a job cannot reach on one lane or on both.
#include <algorithm>
#include <deque>

#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;

std::ptrdiff_t logged_with(const TestPeer& node, std::string_view words) {
  return std::ranges::count_if(
      node.notes, [&](const std::string& note) { return note.find(words) != std::string::npos; });
}

JobEnd end_with_large_result() {
  JobEnd end{};
  wire::Writer(end.result).bin(Bytes(5'000, 'x'));
  return end;
}

// The worker is node-3. Node-2 reaches both other nodes, so membership suspects neither.
struct FirewallWorld : JobWorld {
  explicit FirewallWorld(const std::string& host = "10.0.0.3", unsigned slots = 1)
      : bystander(add(2, true)), hidden(worker_at(host, slots)) {}

  TestPeer& worker_at(const std::string& host, unsigned slots) {
    configure = [&](PeerConfig& config) {
      config.control_endpoint = "tcp://" + host + ":7500";
      config.data_endpoint = "tcp://" + host + ":7501";
    };
    TestPeer& one = worker(slots, Marks{slots, slots - 1});
    configure = {};
    return one;
  }
  // Without a lane, both lanes are blocked. The other direction stays open.
  void block(const TestPeer& sender, const TestPeer& receiver,
             std::optional<wire::Lane> only = {}) {
    blocks = [&sender, &receiver, only](const TestPeer& from, const TestPeer& to, wire::Lane lane) {
      return &from == &sender && &to == &receiver && lane == only.value_or(lane);
    };
  }
  // Keeps what the owner sends to the worker on the data lane, as a connection would.
  void hold_data() {
    blocks = [this](const TestPeer& from, const TestPeer& to, wire::Lane lane) {
      if (&from != &owner || &to != &hidden || lane != wire::Lane::kData) return false;
      held.emplace_back(now.mono, seen.back().second);
      return true;
    };
  }
  void deliver_data(Millis older_than) {
    for (; !held.empty() && held.front().first + older_than <= now.mono; held.pop_front())
      frame(hidden, framed(head(owner, hidden), {held.front().second}), {}, wire::Lane::kData);
    settle();
  }
  std::ptrdiff_t warnings() const { return logged_with(owner, "cannot reach"); }

  TestPeer& bystander;
  TestPeer& hidden;
  std::deque<std::pair<MonoTime, Bytes>> held;
};

TEST_CASE("A consumer behind a firewall is named, logged once, and served when the way is open") {
  FirewallWorld w;
  const bool inbound = GENERATE(true, false);
  inbound ? w.block(w.owner, w.hidden) : w.block(w.hidden, w.owner);
  const auto id = w.add_jobs(1).at(0);
  w.advance(60s);
  const auto why = w.info(id).why;
  CHECK_THAT(why, Contains("node node-1 cannot reach the consumer on node node-3 at "
                           "tcp://10.0.0.3:7500"));
  CHECK_THAT(why, !Contains("--lan"));
  CHECK(w.request(call::FindJobs{{JobState::kQueued}, {JobQuery::Detail::kAll}})->jobs.at(0).why ==
        why);
  CHECK(w.warnings() == 1);

  w.blocks = {};
  REQUIRE(w.until([&] { return w.hidden.started.size() == 1; }));
  CHECK(w.info(w.add_jobs(1).at(0)).why == "the consumers of work are busy");
}

TEST_CASE("A worker on loopback that the owner cannot reach is told to use --lan") {
  FirewallWorld w(GENERATE("127.0.0.1", "[::1]"));
  w.block(w.owner, w.hidden);
  const auto id = w.add_jobs(1).at(0);
  const auto advice = Contains("start the worker with --lan (Python: lan=True)");
  w.advance(2s);
  CHECK_THAT(w.info(id).why, advice);
  w.advance(4s);
  CHECK_THAT(w.info(id).why, Contains("cannot reach the consumer on node node-3") && advice);
}

TEST_CASE("A consumer that has not answered yet is not called unreachable for five seconds") {
  FirewallWorld w;
  w.block(w.owner, w.hidden);
  const auto id = w.add_jobs(1).at(0);
  CHECK_THAT(w.info(id).why, Contains("is waiting for an answer from the consumer on node node-3"));
  w.advance(4800ms);
  CHECK_THAT(w.info(id).why, Contains("is waiting for an answer"));
  CHECK(w.warnings() == 0);
  w.advance(400ms);
  CHECK(w.warnings() == 1);
}

TEST_CASE("A busy consumer is not called unreachable, however long its job runs") {
  FirewallWorld w("127.0.0.1");
  const auto ids = w.add_jobs(2);
  w.advance(120s);
  CHECK(w.info(ids[0]).why.empty());
  CHECK(w.info(ids[1]).why == "the consumers of work are busy");
  CHECK(w.warnings() == 0);
}

TEST_CASE("A consumer that no member hears from is not called unreachable") {
  FirewallWorld w;
  w.hidden.cut = true;
  const auto id = w.add_jobs(1).at(0);
  for (int second = 0; second < 20; ++second) {
    w.advance(1s);
    CHECK_THAT(w.info(id).why, !Contains("cannot reach") && !Contains("busy"));
  }
  w.hidden.cut = false;
  REQUIRE(w.until([&] { return w.hidden.started.size() == 1; }));
  CHECK(w.warnings() == 0);
}

TEST_CASE("A consumer that its queue excludes is not called unreachable") {
  FirewallWorld w;
  w.set({{"nodes", "gpu = 'yes'"}});
  w.block(w.owner, w.hidden);
  const auto id = w.add_jobs(1).at(0);
  w.advance(20s);
  CHECK_THAT(w.info(id).why, Contains("the `nodes` option of queue default excludes it"));
  CHECK(w.warnings() == 0);
}

TEST_CASE("An unreachable consumer is named beside a busy one, which gets the jobs") {
  FirewallWorld w;
  auto& reachable = w.worker(1, Marks{1, 0});
  w.block(w.owner, w.hidden);
  const auto ids = w.add_jobs(2);
  w.advance(6s);
  CHECK_THAT(w.info(ids[1]).why, Contains("cannot reach the consumer on node node-3") &&
                                     Contains("the other consumers have no room"));
  w.finish(reachable, 0);
  CHECK(w.until([&] { return reachable.started.size() == 2; }));
}

TEST_CASE("A blocked data port is named, and its job is requeued without counting a delivery") {
  FirewallWorld w;
  w.block(w.owner, w.hidden, wire::Lane::kData);
  const auto id = w.add_jobs(1).at(0);
  w.advance(2s);
  CHECK(w.info(id).state == JobState::kActive);
  CHECK_THAT(w.info(id).why, Contains("is waiting for jobs to arrive"));
  w.advance(60s);
  CHECK(w.info(id).state == JobState::kQueued);
  CHECK(w.info(id).deliveries == 0);
  CHECK_THAT(w.info(id).why, Contains("cannot reach the data port of the consumer on node node-3 "
                                      "at tcp://10.0.0.3:7501"));
  CHECK(w.owner.peer->owner()->counts().dispatched == 1);
  CHECK(w.warnings() == 1);
  using Work = call::WaitingWork;
  const auto waits = w.owner.peer->progress().waits;
  CHECK(std::ranges::count(waits, Work::Cause::kUnreachable, &Work::cause) == 1);
  CHECK(std::ranges::count(waits, Work::Cause::kNoWorker, &Work::cause) == 0);

  w.blocks = {};
  REQUIRE(w.until([&] { return w.hidden.started.size() == 1; }));
  w.finish(w.hidden, 0);
  CHECK(w.info(id).state == JobState::kSucceeded);

  w.block(w.owner, w.hidden, wire::Lane::kData);
  w.add_jobs(1);
  CHECK(w.until([&] { return w.warnings() == 2; }));
}

TEST_CASE("A job behind a blocked data port runs elsewhere, and not again when it arrives late") {
  FirewallWorld w;
  w.hold_data();
  const auto id = w.add_jobs(1).at(0);
  REQUIRE(w.info(id).consumer == w.hidden.id());
  auto& reachable = w.worker();
  w.advance(6s);
  REQUIRE(reachable.started.size() == 1);
  w.blocks = {};
  w.deliver_data(0ms);
  w.advance(1s);
  CHECK(w.hidden.started.empty());
}

TEST_CASE("A blocked data port is named if the consumer has given the credit to another owner") {
  FirewallWorld w;
  w.block(w.owner, w.hidden, wire::Lane::kData);
  const auto id = w.add_jobs(1).at(0);
  w.bystander.peer->ask(w.now, w.next_call(), call::AddJobs{false, {new_job()}}, kNever);
  w.advance(10s);
  REQUIRE(w.hidden.started.size() == 1);
  CHECK_THAT(w.info(id).why, Contains("cannot reach the data port"));
  w.finish(w.hidden, 0);
  w.blocks = {};
  REQUIRE(w.until([&] { return w.hidden.started.size() == 2; }));
  CHECK(w.hidden.started.back().job->id == id);
}

TEST_CASE("A large job gets time for a slow link before the data port is blamed") {
  FirewallWorld w;
  w.block(w.owner, w.hidden, wire::Lane::kData);
  auto large = new_job();
  large.payload = Bytes(640'000, 'x');  // Ten seconds at 64,000 bytes a second.
  const auto id = w.add_jobs(1, large).at(0);
  w.advance(14s);
  CHECK(w.info(id).state == JobState::kActive);
  CHECK(w.warnings() == 0);
  w.advance(2s);
  CHECK(w.info(id).state == JobState::kQueued);
}

TEST_CASE("A job arrives in the end over a data lane that is slow enough to look blocked") {
  FirewallWorld w;
  w.hold_data();
  w.add_jobs(1);
  CHECK(w.until([&] {
    w.deliver_data(8s);
    return w.hidden.started.size() == 1;
  }));
}

TEST_CASE("A job that never arrives lapses although its consumer keeps renewing the lease") {
  FirewallWorld w("10.0.0.3", 2);
  const auto running = w.add_jobs(1).at(0);
  w.advance(1s);
  w.block(w.owner, w.hidden);
  const auto lost = w.add_jobs(1).at(0);
  REQUIRE(w.info(lost).consumer == w.hidden.id());
  auto& reachable = w.worker();
  REQUIRE(w.until([&] { return reachable.started.size() == 1; }));
  CHECK(reachable.started.front().job->id == lost);
  CHECK(w.info(running).state == JobState::kActive);
  CHECK(w.info(running).consumer == w.hidden.id());
}

TEST_CASE("A control port that is blocked after the work has begun is named") {
  FirewallWorld w;
  const auto ids = w.add_jobs(6);
  w.advance(1s);
  w.block(w.owner, w.hidden, wire::Lane::kControl);
  std::size_t finished = 0;
  for (; finished < w.hidden.started.size(); ++finished) {
    w.finish(w.hidden, finished);
    w.advance(1s);
  }
  REQUIRE(finished < ids.size() - 1);
  w.advance(20s);
  CHECK_THAT(w.info(ids.back()).why,
             Contains("is waiting for its acknowledgements to arrive at the consumer on node "
                      "node-3 at tcp://10.0.0.3:7500"));

  w.blocks = {};
  REQUIRE(w.until([&] { return w.hidden.started.size() > finished; }));
  w.advance(1s);
  CHECK(w.info(ids.back()).why == "the consumers of work are busy");
}

TEST_CASE("A worker logs once that its large result does not reach the owner's data port") {
  FirewallWorld w;
  const auto id = w.add_jobs(1).at(0);
  w.advance(1s);
  w.block(w.hidden, w.owner, wire::Lane::kData);
  w.finish(w.hidden, 0, end_with_large_result());
  w.advance(5s);
  CHECK(logged_with(w.hidden, "data port") == 0);
  w.advance(55s);
  CHECK(logged_with(w.hidden, "node node-1 answers, but has not acknowledged the result of job " +
                                  id.hex()) == 1);

  w.blocks = {};
  w.advance(6s);
  CHECK(w.info(id).state == JobState::kSucceeded);
}

TEST_CASE("A worker does not blame the data port of an owner that is offline") {
  FirewallWorld w;
  w.add_jobs(1);
  w.advance(1s);
  w.owner.cut = true;
  w.finish(w.hidden, 0, end_with_large_result());
  w.advance(60s);
  CHECK(logged_with(w.hidden, "data port") == 0);
}

TEST_CASE("A node on loopback warns once if its cluster spans several machines") {
  const bool on_loopback = GENERATE(true, false);
  const bool several = GENERATE(true, false);
  PeerWorld w;
  for (std::uint64_t number = 1; number <= 3; ++number) {
    w.configure = [&](PeerConfig& config) { config.loopback = several ? number : 1; };
    w.add(number, false);
  }
  w.configure = [&](PeerConfig& config) {
    config.control_endpoint = on_loopback ? "tcp://127.0.0.1:7500" : "tcp://10.0.0.1:7500";
  };
  const auto& worker = w.add(4, false);
  w.meet();
  CHECK(logged_with(worker, "--lan (Python: lan=True)") == (on_loopback && several ? 1 : 0));
}

}  // namespace
}  // namespace headrace
