// How an owner spreads ordinary jobs over the processes of a worker with --limit.
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

struct LimitedWorld : JobWorld {
  TestPeer& process(const std::string& limits) {
    TestPeer& one = add(peers.size() + 1, false);
    auto config = one.peer->config();
    config.tags = {{"headrace.limits", limits}};
    one.peer = std::make_unique<Peer>(config, one.events);
    REQUIRE(restart(one));
    one.peer->add_consumer(now, {*TopicPattern::parse("*"), 1, {}});
    meet();
    return one;
  }
};

}  // namespace

TEST_CASE("The processes without a limited place take turns, and the one with a place stays free") {
  LimitedWorld w;
  const TestPeer& reserved = w.process("big=1");
  TestPeer &first = w.process("big=0"), &second = w.process("big=0");
  for (int round = 0; round < 20; ++round) {
    const auto before = first.started.size();
    w.add_jobs(1);
    w.advance(Millis{50});
    TestPeer& runner = first.started.size() > before ? first : second;
    REQUIRE(first.started.size() + second.started.size() == round + 1U);
    w.finish(runner, runner.started.size() - 1);
  }
  CHECK(reserved.started.empty());
  CHECK(first.started.size() == 10);
}

TEST_CASE("Only the first job waits for a process that gives no credit") {
  LimitedWorld w;
  TestPeer& reserved = w.process("big=1");
  w.process("big=0").frozen = true;
  w.add_jobs(1);
  REQUIRE(w.until([&] { return !reserved.started.empty(); }));
  for (std::size_t run = 0; run < 3; ++run) {
    w.finish(reserved, run);
    w.add_jobs(1);
    w.advance(Millis{10});
    REQUIRE(reserved.started.size() == run + 2);
  }
}

}  // namespace headrace
