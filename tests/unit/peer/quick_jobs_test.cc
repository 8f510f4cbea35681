// Quick jobs under an order, a limit, a rate or a time limit take shortcuts, and every rule still holds.
#include "core/job/consumer/handed_runs.h"
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

// One worker, whose slots begin runs as those of a real node do. The test ends the runs.
struct QuickWorld : JobWorld {
  using Run = std::shared_ptr<StartJob>;

  QuickWorld(ParamSet options, unsigned slot_count, std::optional<Marks> marks = {})
      : slots(slot_count) {
    set(std::move(options));
    first = &worker(slots, marks);
    observes = [this](TestPeer& at, const Action& action) {
      if (&at != first) return;
      if (const auto* start = std::get_if<StartJob>(&action))
        handed.add(std::make_shared<StartJob>(*start));
      if (std::holds_alternative<WithdrawJobs>(action)) {
        std::vector<job::RunId> runs;
        for (const auto& run : handed.withdraw()) runs.push_back(run->run);
        at.peer->not_started(now, runs);
      }
      fill_slots();
    };
    loses = [this](BytesView message) {
      wire::Reader in(message);
      in.array(SIZE_MAX);
      reports += in.u64() == wire::number(wire::Kind::kJobReport) ? 1U : 0U;
      return false;
    };
  }

  void fill_slots() {
    while (running.size() < slots) {
      auto run = handed.take(now.mono);
      if (!run) return;
      running.push_back(std::move(run));
      most_running = std::max(most_running, running.size());
    }
  }
  void end_oldest(Nanos took = 10us) {
    REQUIRE_FALSE(running.empty());
    const Run run = running.front();
    running.pop_front();
    handed.finish(*run->job);
    fill_slots();
    first->peer->on_job_ended(now, run->run, {}, took);
    settle();
  }
  // Runs so many jobs that the worker counts as quick, or with a long `took` as slow.
  void warm_up(Nanos took = 10us) {
    add_jobs(20);
    for (int i = 0; i < 20; ++i) {
      for (int step = 0; running.empty() && step < 20; ++step) advance(1ms);
      end_oldest(took);
    }
    REQUIRE(running.empty());
    reports = 0;
  }
  void add_keyed(std::size_t count) {
    std::vector<NewJob> jobs(count, new_job());
    for (std::size_t i = 0; i < count; ++i) jobs[i].extras.edit().key = std::to_string(i);
    request(call::AddJobs{false, std::move(jobs)}).value();
  }

  const unsigned slots;
  TestPeer* first = nullptr;
  job::HandedRuns<Run> handed;
  std::deque<Run> running;
  std::size_t most_running = 0, reports = 0;
};

TEST_CASE("A quick ordered job starts without asking, but only after the last outcome is on disk") {
  QuickWorld w({{"type", "ordered"}}, 4);
  w.warm_up();
  w.add_jobs(10);
  for (int i = 0; i < 5; ++i) w.end_oldest();
  CHECK(w.reports == 0);
  w.owner.disk_stands_still = true;
  w.end_oldest();
  CHECK(w.running.empty());
  w.owner.disk_stands_still = false;
  w.settle();
  CHECK(w.running.size() == 1);
  CHECK(w.most_running == 1);
}

TEST_CASE("A slow job, and a job for a worker that has been idle, ask before they start") {
  const bool slow = GENERATE(false, true);
  QuickWorld w({{"type", "ordered"}}, 1);
  w.warm_up(slow ? 5ms : 10us);
  if (!slow) w.advance(200ms);
  w.add_jobs(1);
  CHECK(w.running.size() == 1);
  CHECK(w.reports == 1);
}

TEST_CASE("A granted job stops before its place is given to another worker") {
  QuickWorld w({{"type", "ordered"}}, 1);
  w.warm_up();
  w.add_jobs(1);
  REQUIRE(w.reports == 0);
  w.first->cut = true;
  const auto cut_at = w.now.mono;
  const auto& second = w.worker();
  REQUIRE(w.until([&] { return w.first->stopped.contains(w.running.front()->run); }));
  CHECK(w.now.mono - cut_at <= 24100ms);
  CHECK(second.started.empty());
  REQUIRE(w.until([&] { return !second.started.empty(); }));
  CHECK(w.now.mono - cut_at >= 33s);
}

TEST_CASE("A granted job that has waited for a slot too long asks again") {
  QuickWorld w({{"type", "keyed"}, {"lease", 4}}, 1);
  w.warm_up();
  w.add_keyed(2);
  REQUIRE(w.running.size() == 1);
  w.blocks = [&](const TestPeer& from, const TestPeer&, wire::Lane) { return &from == w.first; };
  w.advance(1100ms);
  w.end_oldest();
  CHECK(w.running.empty());
  w.blocks = {};
  REQUIRE(w.until([&] { return w.running.size() == 1; }));
}

TEST_CASE("A worker that was paused begins no job that waited among its slots") {
  QuickWorld w({{"type", "keyed"}}, 1);
  w.warm_up();
  w.add_keyed(10);
  REQUIRE(w.handed.has_ready());
  w.now.mono += 40s;
  CHECK(w.handed.take(w.now.mono) == nullptr);
}

TEST_CASE("Quick jobs line up in the places of a concurrency, and never exceed it") {
  QuickWorld w({{"concurrency", 2}}, 8);
  w.warm_up();
  w.add_jobs(60);
  CHECK(w.count(JobState::kActive) > 2);
  w.owner.disk_stands_still = true;
  for (int i = 0; i < 30; ++i) w.end_oldest();
  w.owner.disk_stands_still = false;
  w.settle();
  while (!w.running.empty()) w.end_oldest();
  CHECK(w.most_running == 2);
  CHECK(w.count(JobState::kSucceeded) == 80);
}

TEST_CASE("Jobs that are lined up behind a slow job go back to their owner") {
  QuickWorld w({{"concurrency", 2}}, GENERATE(1U, 2U, 8U),
               GENERATE(std::optional<Marks>(), std::optional(Marks{500, 250})));
  w.warm_up();
  w.add_jobs(400);
  w.advance(1s);
  CHECK(w.count(JobState::kActive) <= 2);
  CHECK(w.most_running == std::min(w.slots, 2U));
}

TEST_CASE("A second worker gets no job while all places are shared at the first") {
  QuickWorld w({{"concurrency", 2}}, 4);
  w.warm_up();
  w.add_jobs(60);
  const auto event = GENERATE(0, 1, 2);
  w.first->cut = true;
  if (event == 1) REQUIRE(w.restart(w.owner));
  if (event == 2) w.set({{"concurrency", 2}, {"weight", 2}});
  const auto& second = w.worker(4);
  w.advance(25s);
  CHECK(second.started.empty());
  REQUIRE(w.until([&] { return !second.started.empty(); }));
  CHECK(second.started.size() == 2);
}

TEST_CASE("A job that waits for a job behind it in its place gets that job started") {
  QuickWorld w({{"concurrency", 1}}, 4);
  w.warm_up();
  const auto ids = w.add_jobs(5);
  REQUIRE(w.count(JobState::kActive) == 5);
  w.first->peer->on_job_awaits(w.running.front()->run, ids.back());
  w.first->peer->on_job_waiting(w.running.front()->run, true);
  w.advance(50ms);
  REQUIRE(w.running.size() == 2);
  CHECK(w.running.back()->job->id == ids.back());
}

TEST_CASE("A time limit counts from the start of a job that was handed over in advance") {
  QuickWorld w({{"time_limit", 1}}, 1);
  w.warm_up();
  const auto ids = w.add_jobs(3);
  REQUIRE(w.handed.has_ready());
  w.advance(15ms);
  w.end_oldest();
  REQUIRE(w.running.front()->job->id == ids[1]);
  w.advance(999ms);
  CHECK(w.info(ids[1]).errors.empty());
  w.advance(21ms);
  CHECK(w.info(ids[1]).errors.size() == 1);
  w.advance(500ms);
  CHECK(w.info(ids[2]).errors.empty());  // It has not begun.
}

TEST_CASE("A job that has waited for its rate gets no time limit while another job has the slot") {
  QuickWorld w({{"rate", "100/s"}, {"time_limit", 1}}, 1);
  w.set({{"topics", "other"}}, "other");
  w.warm_up();
  const auto paced = w.add_jobs(3);
  w.advance(35ms);
  w.end_oldest();
  w.end_oldest();  // The third job has waited for the slot, and now waits for the rate.
  REQUIRE(w.running.empty());
  w.add_jobs(1, new_job("other"));
  REQUIRE(w.running.size() == 1);
  w.advance(3s);
  CHECK(w.info(paced.back()).errors.empty());
}

TEST_CASE("A job that expires among the slots does not begin") {
  QuickWorld w({{"type", "unordered"}}, 1);
  w.warm_up();
  auto brief = new_job();
  brief.extras.edit().expires = w.now.wall + 5ms;
  const auto ids = w.request(call::AddJobs{false, {new_job(), brief}}).value().ids;
  REQUIRE(w.handed.has_ready());
  w.advance(6ms);
  w.end_oldest();
  CHECK(w.running.empty());
  CHECK(w.info(ids[1]).state == JobState::kExpired);
}

TEST_CASE("Quick jobs under a rate are prefetched, and still start no faster than the rate") {
  QuickWorld w({{"rate", "1000/s"}}, 1);
  w.warm_up();
  w.add_jobs(300);
  w.advance(50ms);
  CHECK(w.count(JobState::kActive) > 10);
  std::size_t starts = 0;
  for (int step = 0; step < 100; ++step) {
    for (; !w.running.empty(); ++starts) w.end_oldest();
    w.advance(1ms);
  }
  CHECK(starts >= 100);
  CHECK(starts <= 114);  // 16/15 of the rate, and 5 ms of slack.
}

}  // namespace
}  // namespace headrace
