// A start that the Peer has decided on, and that is carried out after its consumer has stopped.
#include <catch2/catch.hpp>

#include "nodes/handlers/runs.h"
#include "nodes/handlers/slots.h"
#include "tests/unit/peer/job_world.h"

namespace headrace::runtime {
namespace {

std::shared_ptr<const ConsumerEntry> consumer_of_all(Workers& workers) {
  return std::make_shared<const ConsumerEntry>(
      ConsumerEntry{.key = 1,
                    .config = {TopicPattern::parse("*").value(), 1, {}},
                    .handler = [](RunningJob&) { return JobOutcome::ok(); },
                    .slots = std::make_shared<Slots>(
                        workers, [](const JobEnded&, bool) {}, 1)});
}

TEST_CASE("A start whose consumer has stopped, or whose node closes, hands its job back") {
  JobWorld w;
  TestPeer& worker = w.add(2, false);
  Workers workers(1);
  Runs runs;
  runs.add(w.now, worker.peer.get(), consumer_of_all(workers));
  w.meet();
  const auto id = w.add_jobs(1).at(0);
  REQUIRE(worker.started.size() == 1);

  SECTION("the consumer stops") { runs.stop(w.now, worker.peer.get(), 1); }
  SECTION("the node closes") { runs.stop_consuming(w.now, worker.peer.get()); }
  CHECK_FALSE(runs.start(w.now, *worker.peer, worker.started.front()));
  w.advance(Millis{500});
  CHECK(runs.idle());
  CHECK(worker.peer->idle());
  CHECK(w.info(id).state == JobState::kQueued);
  CHECK(w.info(id).deliveries == 0);
  workers.close();
}

TEST_CASE("A consumer that is added while its node closes gets no jobs") {
  JobWorld w;
  TestPeer& worker = w.add(2, false);
  Workers workers(1);
  Runs runs;
  runs.stop_consuming(w.now, worker.peer.get());
  runs.add(w.now, worker.peer.get(), consumer_of_all(workers));
  w.meet();
  const auto id = w.add_jobs(1).at(0);
  w.advance(Millis{1000});
  CHECK(worker.started.empty());
  CHECK(w.info(id).state == JobState::kQueued);
  workers.close();
}

}  // namespace
}  // namespace headrace::runtime
