// Jobs that a consumer has fetched ahead do not override priorities, weights or rates.
#include <algorithm>

#include "headrace/limits/jobs.h"
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

NewJob job_of_priority(const std::string& topic, int priority) {
  return {.topic = topic, .priority = static_cast<std::uint8_t>(priority), .fixed_priority = true};
}

JobWorld::Takes always(Millis time) {
  return [time](const auto&...) { return time; };
}

std::ptrdiff_t starts_of(const TestPeer& worker, const std::string& topic, std::size_t from = 0) {
  return std::count_if(worker.started.begin() + static_cast<std::ptrdiff_t>(from),
                       worker.started.end(),
                       [&](const auto& run) { return run.job->topic == topic; });
}

TEST_CASE("A consumer whose jobs have become slow returns what it has fetched ahead") {
  JobWorld w;
  w.worker();
  w.add_jobs(40);
  w.work(100ms, 2ms, always(2ms));
  w.add_jobs(100);
  REQUIRE(w.count(JobState::kActive) > 40);
  SECTION("after the first slow run") {
    w.work(600ms, 20ms, always(80ms));
    CHECK(w.count(JobState::kActive) < 20);
  }
  SECTION("while the first slow run lasts") {
    w.advance(500ms);
    CHECK(w.count(JobState::kActive) == 1);
    CHECK(w.count(JobState::kQueued) == 99);
  }
}

TEST_CASE("One late run among quick ones returns no job") {
  JobWorld w;
  const auto& worker = w.worker();
  w.add_jobs(300);
  w.work(700ms, 2ms, [&](const auto&...) { return worker.started.size() == 100 ? 30ms : 2ms; });
  CHECK(w.count(JobState::kSucceeded) == 300);
  CHECK(std::ranges::none_of(
      w.seen, [](const auto& sent) { return kind_of(sent.second) == wire::Kind::kJobHandBack; }));
}

TEST_CASE("A worker that is slowed down fails no further jobs once the recall has arrived") {
  JobWorld w;
  w.worker(1, Marks{1, 0});
  w.add_jobs(1);  // The other worker is busy with this job.
  auto& broken = w.add(3, false);
  broken.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, Marks{40, 20}, true});
  w.meet();
  const bool arrives = GENERATE(true, false);
  w.loses = [&](BytesView sent) { return !arrives && kind_of(sent) == wire::Kind::kJobRecall; };
  w.add_jobs(60);
  std::size_t failed = 0;
  for (; failed < broken.started.size(); ++failed) {
    broken.peer->on_job_ended(w.now, broken.started[failed].run,
                              {JobEnd::Kind::kGiveUp, {}, "broken", {}}, 5ms);
    w.settle();
  }
  CAPTURE(failed);
  // The worker has begun the next job before the owner learns of the last failure.
  CHECK((arrives ? failed == limits::kFailuresBeforePause + 1 : failed >= 40));
  CHECK(w.count(JobState::kQueued) == 60 - failed);
}

TEST_CASE("An urgent job is the next to start, whatever its consumer has fetched ahead") {
  JobWorld w;
  const auto& worker = w.worker(1, Marks{40, 20});
  const bool own_queue = GENERATE(false, true);
  if (own_queue) w.set({{"topics", "urgent"}}, "urgent");
  // The window has room for the urgent job, or is full.
  const auto backlog = GENERATE(10U, 100U);
  const auto ids = w.add_jobs(backlog, job_of_priority("bulk", 1));
  w.work(600ms, 50ms, always(250ms));
  const auto before = worker.started.size();
  w.add_jobs(1, job_of_priority("urgent", 9));
  w.work(1s, 50ms, always(250ms));
  CHECK(worker.started.at(before).job->topic == "urgent");
  CHECK(worker.started.at(before + 1).job->id == ids.at(before));
  CHECK(worker.started.at(before + 1).job->deliveries == 1);
}

TEST_CASE("Jobs that were fetched ahead give their places under a limit to an urgent job") {
  JobWorld w;
  w.set({{GENERATE("concurrency", "parallel", "hwm"), 10}});
  const auto& worker = w.worker(1, Marks{40, 20});
  w.add_jobs(30, job_of_priority("bulk", 1));
  w.add_jobs(1, job_of_priority("urgent", 9));
  w.work(600ms, 50ms, always(250ms));
  CHECK(worker.started.at(1).job->topic == "urgent");
}

TEST_CASE("A consumer hears of an urgent job although the first message is lost") {
  JobWorld w;
  auto& worker = w.worker(1, Marks{8, 4});
  w.add_jobs(20, job_of_priority("bulk", 1));
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kJobRecall; };
  w.add_jobs(1, job_of_priority("urgent", 9));
  w.loses = nullptr;
  w.advance(1s);
  w.finish(worker, 0);
  CHECK(worker.started.at(1).job->topic == "urgent");
}

TEST_CASE("Backlogs of different priorities still share a consumer by their queues' weights") {
  JobWorld w;
  const auto weight = GENERATE(1, 3);
  w.set({{"topics", "urgent"}, {"weight", weight}}, "urgent");
  const auto& worker = w.worker(1, Marks{16, 15});
  w.add_jobs(200, job_of_priority("bulk", 1));
  w.add_jobs(200, job_of_priority("urgent", 9));
  w.work(1600ms, 50ms, always(50ms));
  const auto from = worker.started.size();
  w.work(4s, 50ms, always(50ms));
  CHECK(std::abs(starts_of(worker, "bulk", from) - 80 / (weight + 1)) <= 4);
}

TEST_CASE("Urgent jobs that come one at a time starve no other queue") {
  JobWorld w;
  for (const std::string name : {"one", "two"}) {
    w.set({{"topics", name}, {"type", "ordered"}}, name);
    w.add_jobs(30, job_of_priority(name, 9));
  }
  w.add_jobs(100, job_of_priority("bulk", 1));
  const auto& worker = w.worker(1, Marks{16, 15});
  w.work(6s, 50ms, always(200ms));
  CHECK(starts_of(worker, "bulk") >= 8);
}

TEST_CASE("A job that has aged is not displaced by the jobs that it has passed") {
  JobWorld w;
  w.set({{"aging", 1}});
  w.add_jobs(200, job_of_priority("urgent", 9));
  w.add_jobs(50, job_of_priority("bulk", 0));
  w.advance(1100ms);
  w.count(JobState::kQueued);
  w.advance(1100ms);
  const auto& worker = w.worker(1, Marks{16, 8});
  w.work(4s, 50ms, always(50ms));
  CHECK(starts_of(worker, "bulk") == 10);
}

TEST_CASE("A rate holds at the handlers when many slots come free at once") {
  JobWorld w;
  w.set({{"topics", "rated"}, {"rate", "4/s"}}, "rated");
  std::vector<TestPeer*> workers;
  const auto count = GENERATE(1U, 4U);
  while (workers.size() < count)
    workers.push_back(&w.worker(8 / count, Marks{16 / count, 16 / count - 1}));
  w.add_jobs(8);
  w.add_jobs(12, new_job("rated"));
  w.advance(3s);
  std::map<const TestPeer*, std::size_t> ended;
  std::vector<MonoTime> starts;
  for (const auto end = w.now.mono + 3500ms; w.now.mono < end; w.advance(10ms)) {
    for (TestPeer* worker : workers) {
      for (auto& next = ended[worker]; next < worker->started.size(); w.finish(*worker, next++)) {
        if (worker->started[next].job->topic == "rated") starts.push_back(w.now.mono);
      }
    }
  }
  REQUIRE(starts.size() == 12);
  for (std::size_t i = 1; i < starts.size(); ++i) CHECK(starts[i] - starts[i - 1] >= 220ms);
}

}  // namespace
}  // namespace headrace
