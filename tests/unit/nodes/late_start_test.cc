// A start that the Peer has decided on, and that is carried out after its consumer has stopped or
// after a pause of the process.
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

TEST_CASE("After a long pause, no run begins whose job may have gone to another worker") {
  const auto at = [](int millis) { return MonoTime{} + Millis{100'000 + millis}; };
  const auto pauses = std::make_shared<Pauses>();
  const auto may_begin = [&](int arrived, int now, int lease = 30'000) {
    return StartCheck(pauses, at(arrived), Millis{lease}).passes(at(now));
  };
  pauses->on_loop(at(0), at(100));
  CHECK(may_begin(0, 3'000));
  CHECK_FALSE(may_begin(0, 3'000, 4'000));
  CHECK_FALSE(may_begin(0, 5'000));  // The handler is awake before the loop.

  pauses->on_loop(at(5'000), at(6'000));
  CHECK_FALSE(may_begin(0, 6'000));
  CHECK_FALSE(may_begin(5'400, 6'000));  // The job was sent during the pause.
  CHECK(may_begin(5'600, 6'000));

  // A short pause neither hides the long pause nor prolongs it.
  pauses->on_loop(at(7'000), at(60'000));
  CHECK_FALSE(may_begin(0, 7'000));
  CHECK(may_begin(5'600, 7'000));
  CHECK_FALSE(may_begin(5'600, 7'000, 4'000));

  pauses->on_loop(at(60'100), at(60'100));  // A loop that has only slept was not paused.
  CHECK(may_begin(7'600, 60'100, 1'000));
}

TEST_CASE("After a long pause, a slot hands a job back instead of calling its handler") {
  Workers workers(1);
  const auto pauses = std::make_shared<Pauses>();
  const auto paused_at = MonoTime{} + Millis{100'000};
  pauses->on_loop(paused_at, paused_at);
  RunningJobState run;
  run.consumer = consumer_of_all(workers);
  run.job = std::make_shared<job::HeldJob>();
  run.start_check = StartCheck(pauses, paused_at, Millis{30'000});

  run.began = paused_at + Millis{1'000};
  CHECK(run_handler(run).value().kind == JobEnd::Kind::kOk);
  run.began = paused_at + Millis{5'000};
  CHECK(run_handler(run).value().kind == JobEnd::Kind::kHandBack);
  workers.close();
}

}  // namespace
}  // namespace headrace::runtime
