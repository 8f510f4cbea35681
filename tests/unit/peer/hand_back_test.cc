// A handler hands its job back: for a time of its choice, or with a pause that grows.
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

JobEnd handing_back(std::optional<Millis> after = {}) {
  return {JobEnd::Kind::kHandBack, {}, {}, after};
}

// Hands the latest run back, and returns the time until the next start.
Millis pause_of_hand_back(JobWorld& w, TestPeer& worker, Millis step = 50ms) {
  const auto runs = worker.started.size();
  w.finish(worker, runs - 1, handing_back());
  Millis pause{};
  for (; worker.started.size() == runs && pause < 1min; pause += step) w.advance(step);
  return pause;
}

TEST_CASE("A job that is handed back for a time waits that long, and loses no attempt") {
  JobWorld w;
  auto& worker = w.worker();
  auto job = new_job();
  job.level = GENERATE(Level::kDisk, Level::kMemory);
  const auto id = w.add_jobs(1, job).front();
  w.finish(worker, 0, handing_back(5s));
  CHECK(w.info(id).state == JobState::kDelayed);
  w.advance(4900ms);
  CHECK(worker.started.size() == 1);
  w.advance(200ms);
  REQUIRE(worker.started.size() == 2);
  CHECK(worker.started[1].job->attempt == 1);
  CHECK(worker.started[1].job->deliveries == 1);
}

TEST_CASE("A job that is handed back for a time keeps its place in its order") {
  JobWorld w;
  w.set({{"type", "ordered"}});
  auto& worker = w.worker();
  const auto ids = w.add_jobs(2);
  w.finish(worker, 0, handing_back(20s));
  SECTION("through a restart of its owner") {
    REQUIRE(w.restart(w.owner));
    w.advance(15s);
    CHECK(worker.started.size() == 1);
    REQUIRE(w.until([&] { return worker.started.size() == 2; }));
    CHECK(worker.started[1].job->id == ids[0]);
  }
  SECTION("until it is stopped") {
    w.request(call::ChangeJobs{{}, call::ChangeJobs::How::kStop, {w.info(ids[0]).number}}).value();
    REQUIRE(worker.started.size() == 2);
    CHECK(worker.started[1].job->id == ids[1]);
  }
}

TEST_CASE("The time of a hand-back holds although the first message is lost") {
  JobWorld w;
  auto& worker = w.worker();
  const auto id = w.add_jobs(1).front();
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kJobDone; };
  w.finish(worker, 0, handing_back(5s));
  w.loses = nullptr;
  w.advance(2s);
  CHECK(worker.started.size() == 1);
  CHECK(w.info(id).state == JobState::kDelayed);
}

TEST_CASE("Repeated hand-backs pause longer each time, until an attempt ends") {
  JobWorld w;
  w.set({{"max_backoff", 1}});
  auto& worker = w.worker();
  w.add_jobs(1);
  for (const auto pause : {0ms, 100ms, 200ms, 400ms, 800ms, 1000ms, 1000ms})
    CHECK(pause_of_hand_back(w, worker) == pause);
  w.finish(worker, worker.started.size() - 1, {JobEnd::Kind::kFail, {}, "no", 0ms});
  w.advance(100ms);
  CHECK(pause_of_hand_back(w, worker) == 0ms);
}

TEST_CASE("Workers that leave hand a job back without a pause, however many they are") {
  JobWorld w;
  const auto id = w.add_jobs(1).front();
  for (int round = 0; round < 3; ++round) {
    auto& worker = w.worker();
    REQUIRE(worker.started.size() == 1);
    worker.peer->stop_consuming(w.now);
    w.finish(worker, 0, handing_back());
    CHECK(w.info(id).state == JobState::kQueued);
  }
}

}  // namespace
}  // namespace headrace
