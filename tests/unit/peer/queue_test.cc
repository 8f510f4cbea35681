// What queues promise of time, in a world whose clock is the test's.
#include "headrace/limits/queues.h"
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

TEST_CASE("Two equal workers finish half each, also when one joins late") {
  JobWorld w;
  const auto& early = w.worker();
  w.add_jobs(700);
  const auto takes = [](const auto&...) { return 2ms; };
  w.work(200ms, 2ms, takes);
  const auto& late = w.worker();
  auto ends = w.work(700ms, 2ms, takes);
  REQUIRE(ends[&early].size() + ends[&late].size() == 600);
  CHECK(ends[&late].size() >= 270);
  CHECK(ends[&late].size() <= 330);
}

TEST_CASE(
    "A worker that is a hundred times slower ends within two of its jobs after the fast one") {
  JobWorld w;
  const auto& slow = w.worker(1, GENERATE(std::optional<Marks>(), std::optional(Marks{50, 25})));
  const auto& fast = w.worker();
  w.add_jobs(400);
  auto ends = w.work(1500ms, 2ms,
                     [&](const TestPeer& at, const auto&) { return &at == &slow ? 200ms : 2ms; });
  REQUIRE(w.count(JobState::kSucceeded) == 400);
  CHECK(ends[&slow].back() <= ends[&fast].back() + 400ms);
  CHECK(ends[&fast].back() <= 850ms);
}

TEST_CASE("Twenty jobs of a second behind one of a minute are done in 22 s by the other worker") {
  JobWorld w;
  const auto marks = GENERATE(std::optional<Marks>(), std::optional(Marks{50, 25}));
  w.worker(1, marks);
  w.worker(1, marks);
  w.add_jobs(1, new_job("long"));
  w.add_jobs(20);
  w.work(22s, 20ms,
         [](const auto&, const job::HeldJob& job) { return job.topic == "long" ? 60s : 1s; });
  CHECK(w.count(JobState::kSucceeded) == 20);
}

TEST_CASE("A rate is kept and reached, and a change gives no start for free") {
  JobWorld w;
  const auto& worker = w.worker(100);
  w.set({{"rate", "30/m"}});
  w.add_jobs(50);
  w.advance(19s);
  CHECK(worker.started.size() == 10);
  w.set({{"rate", "20/m"}, {"weight", 2}});
  w.advance(1900ms);
  CHECK(worker.started.size() == 10);
  w.advance(200ms);
  CHECK(worker.started.size() == 11);
}

TEST_CASE("Jobs of a low priority that have aged get every eighth start, and none before") {
  JobWorld w;
  auto& worker = w.worker(1, Marks{1, 0});
  w.set({{"aging", 5}});
  w.add_jobs(200, {.topic = "high", .priority = 9});
  w.add_jobs(50, {.topic = "low", .priority = 0});
  const auto low_of_next = [&](int jobs) {
    for (int i = 0; i < jobs; ++i) w.finish(worker, worker.started.size() - 1);
    return std::count_if(worker.started.end() - jobs, worker.started.end(),
                         [](const auto& run) { return run.job->topic == "low"; });
  };
  CHECK(low_of_next(40) == 0);
  w.advance(11s);
  CHECK(low_of_next(80) == 10);
}

TEST_CASE(
    "A job in an order is told to stop before another worker gets it, also if only its reports are "
    "lost") {
  JobWorld w;
  w.set({{"type", "ordered"}, {"lease", 10}});
  auto& first = w.worker();
  const auto ids = w.add_jobs(2);
  const auto& second = w.worker();
  const bool one_way = GENERATE(false, true);
  first.cut = !one_way;
  w.loses = [&](BytesView message) {
    return one_way && first.stopped.empty() && kind_of(message) == wire::Kind::kJobReport;
  };
  w.advance(8100ms);
  CHECK(first.stopped.size() == 1);
  first.cut = true;
  w.advance(2s);
  CHECK(second.started.empty());
  REQUIRE(w.until([&] { return !second.started.empty(); }));
  CHECK(second.started.front().job->id == ids.front());
}

TEST_CASE("At its time limit a job in an order has time to heed that before the next begins") {
  JobWorld w;
  w.set({{"type", "ordered"}, {"time_limit", 1}, {"max_attempts", 1}});
  auto& worker = w.worker(2);
  const auto ids = w.add_jobs(2);
  w.advance(2s);
  CHECK(worker.stopped.size() == 1);
  CHECK(worker.started.size() == 1);
  GENERATE(false, true) ? w.finish(worker, 0) : w.advance(8500ms);
  CHECK(worker.started.size() == 2);
  CHECK(w.info(ids.front()).state == JobState::kGivenUp);
  CHECK_THAT(w.info(ids.front()).error, Catch::Contains("time limit of 1s"));
}

TEST_CASE("A job leaves its unique key to the successor that it adds") {
  JobWorld w;
  auto& worker = w.worker();
  auto job = new_job();
  job.extras.edit().unique = "poll";
  w.add_jobs(1, job);
  JobEnd end;
  for (const std::uint64_t id : {1U, 2U}) {
    auto next = job;
    next.id = JobId::from_halves(7, id);
    end.outputs += call::to_bytes(next);
  }
  worker.peer->on_job_ended(w.now, worker.started.at(0).run, end, 1ms);
  w.advance(1s);
  CHECK(w.count(JobState::kActive) == 1);
  CHECK(w.add_jobs(1, job).front() == worker.started.at(1).job->id);
}

TEST_CASE("A key that is held until the start is held while its job waits at a consumer") {
  JobWorld w;
  auto& worker = w.worker(1, Marks{8, 4});
  w.add_jobs(1);
  auto job = new_job();
  job.extras.edit().unique = "index";
  job.extras.edit().unique_until = UniqueUntil::kStarted;
  const auto first = w.add_jobs(1, job);
  CHECK(w.count(JobState::kActive) == 2);
  CHECK(w.add_jobs(1, job) == first);
  w.finish(worker, 0);
  w.advance(100ms);
  CHECK(w.add_jobs(1, job) != first);
}

TEST_CASE("A suspension reaches what a consumer holds, though its first word is lost") {
  JobWorld w;
  auto& worker = w.worker(1, Marks{8, 4});
  w.add_jobs(5);
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kJobRecall; };
  w.set({{"suspended", true}});
  CHECK(w.count(JobState::kActive) == 5);
  w.loses = nullptr;
  w.advance(1s);
  w.finish(worker, 0);
  CHECK(w.count(JobState::kQueued) == 4);
}

TEST_CASE("A job that ran on through a purge is not dropped when it comes back") {
  JobWorld w;
  auto& worker = w.worker();
  const auto id = w.add_jobs(1).front();
  w.request(call::ChangeJobs{{}, call::ChangeJobs::How::kDropWaiting, {w.info(id).number}}).value();
  w.advance(3s);
  w.finish(worker, 0, {JobEnd::Kind::kHandBack, {}, {}, {}});
  CHECK(w.until([&] { return worker.started.size() == 2; }));
}

TEST_CASE("An id does not count as missing while another owner is silent") {
  JobWorld w;
  w.add(2, true);
  w.meet();
  w.loses = [](BytesView message) { return kind_of(message) == call::GetJob::kKind; };
  const auto missing = w.request(call::GetJob{JobId::from_halves(77, 7)}).error();
  CHECK(missing.code == Code::kUnreachable);
  CHECK_THAT(missing.message, Catch::Contains("does not answer"));
}

TEST_CASE("A lone run holds up the others for ten minutes at most", "[regular]") {
  JobWorld w;
  const auto id = w.add_jobs(1).front();
  for (int crash = 0; crash < 2; ++crash) {
    auto& victim = w.worker();
    REQUIRE(w.until([&] { return !victim.started.empty(); }));
    victim.cut = true;
    REQUIRE(w.until([&] { return w.info(id).state == JobState::kQueued; }));
  }
  const auto& worker = w.worker(2);
  w.add_jobs(1);
  w.advance(9min);
  CHECK(worker.started.size() == 1);
  w.advance(2min);
  CHECK(worker.started.size() == 2);
}

TEST_CASE("Only a single add starts before its sync, and it is not acknowledged before") {
  JobWorld w;
  auto& worker = w.worker(4);
  w.add_jobs(1);
  w.finish(worker, 0);
  w.advance(1s);
  w.owner.disk_stands_still = true;
  const auto jobs = GENERATE(1U, 2U);
  const auto number = w.next_call();
  w.owner.peer->ask(w.now, number, call::AddJobs{false, std::vector(jobs, new_job())}, kNever);
  w.settle();
  CHECK(worker.started.size() == (jobs == 1 ? 2 : 1));
  CHECK_FALSE(w.owner.answers.contains(number));
}

TEST_CASE("An owner's own handlers go through an ordered queue without a sync between two jobs") {
  JobWorld w;
  w.set({{"type", "ordered"}});
  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, Marks{20, 10}});
  const auto ids = w.add_jobs(10);
  w.owner.disk_stands_still = true;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    REQUIRE(w.owner.started.size() == i + 1);
    CHECK(w.owner.started[i].job->id == ids[i]);
    w.finish(w.owner, i);
  }
}

TEST_CASE("Each queue shows its history exactly up to its age and its count") {
  JobWorld w;
  auto& worker = w.worker(20);
  w.set({{"topics", "short"}, {"keep", 5}, {"keep_count", 3}, {"keep_failed_count", 1}}, "short");
  w.add_jobs(8, new_job("short"));
  w.add_jobs(4);
  for (std::size_t i = 0; i < 12; ++i)
    w.finish(worker, i, {i < 3 ? JobEnd::Kind::kCancel : JobEnd::Kind::kOk, {}, {}, {}});
  CHECK(w.count(JobState::kError) == 1);
  CHECK(w.info(worker.started[2].job->id).queue == "short");
  w.advance(4999ms);
  CHECK(w.count(JobState::kSucceeded) == 3 + 4);
  w.advance(2ms);
  CHECK(w.count(JobState::kSucceeded) == 4);
}

TEST_CASE("There are as many queues as the limit says, and no more") {
  JobWorld w;
  for (std::size_t i = 0; i <= limits::kQueues; ++i)
    w.owner.peer->ask(w.now, w.next_call(), call::ChangeQueue{.name = "q" + std::to_string(i)},
                      kNever);
  w.settle();
  CHECK(w.owner.answers.at(limits::kQueues - 1));
  CHECK(w.owner.answers.at(limits::kQueues).error().code == Code::kFull);
}

TEST_CASE("Topics beyond the limit share their figures, and none is left out") {
  JobWorld w;
  call::AddJobs add;
  for (std::size_t i = 0; i < limits::kQueueTopics + 2; ++i)
    add.jobs.push_back(new_job("t" + std::to_string(i)));
  REQUIRE(w.request(add));
  w.advance(3s);
  const auto queue = w.request(call::ViewQueues{call::ViewQueues::Part::kQueues, {}, "default"})
                         .value()
                         .queues.at(0);
  CHECK(queue.topics.size() == limits::kQueueTopics + 1);
  CHECK(queue.topics.front().name == "(others)");
  CHECK(queue.topics.front().figures.unconsumed == 2);
  CHECK(std::chrono::round<Millis>(queue.figures.oldest.value_or(0s)) == 3s);
}

}  // namespace
}  // namespace headrace
