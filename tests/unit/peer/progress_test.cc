// Which waits of whole nodes are stalls, and which are not.
#include "core/peer/stalls.h"
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;
using StallCause = call::WaitingWork::Cause;
using StallCauses = std::vector<StallCause>;

StallCauses stalls_at(const TestPeer& node, Millis max_wait = progress::kShortestStall) {
  StallCauses causes;
  for (const auto& stall : progress::find_stalls(node.peer->progress(), max_wait))
    causes.push_back(stall.work.cause);
  return causes;
}

JobEnd failed_run() { return {JobEnd::Kind::kFail, {}, "the ledger is closed", {}}; }

struct ProgressWorld : JobWorld {
  void pass(Millis span) {
    for (; span > 0s; span -= 1s) advance(1s);
  }
  // No node reports a stall at any time, although the limit is the shortest.
  void pass_without_stall(Millis span) {
    for (; span > 0s; span -= 1s) {
      advance(1s);
      for (const auto& one : peers) REQUIRE(stalls_at(*one).empty());
    }
  }
  // Every `period`, ends the worker's runs of the topic. Other runs go on.
  void end_runs(TestPeer& worker, const std::string& topic, const JobEnd& end, Millis span,
                Millis period = 1s) {
    for (; span > 0s; span -= period) {
      pass(period);
      for (std::size_t run = 0, started = worker.started.size(); run < started; ++run) {
        if (worker.started[run].job->topic == topic && ended.emplace(&worker, run).second)
          finish(worker, run, end);
      }
    }
  }
  call::WaitingWork longest_wait() const {
    const auto waits = owner.peer->progress().waits;
    return waits.empty() ? call::WaitingWork{} : waits.front();
  }
  std::set<std::pair<TestPeer*, std::size_t>> ended;

  void probe(call::ReadReport::Probe how) {
    owner.peer->ask(now, next_call(), call::ReadReport{{}, how}, kNever);
    settle();
  }
};

TEST_CASE("The rule needs the whole limit, and ignores requested waits and unknown causes") {
  const auto count = [](StallCause cause, Micros age, Millis max_wait) {
    return progress::find_stalls({.waits = {{cause, "a", age}}}, max_wait).size();
  };
  CHECK(count(StallCause::kNotStarting, 60s, 60s) == 1);
  CHECK(count(StallCause::kNotStarting, 60s - 1us, 60s) == 0);
  CHECK(count(StallCause::kNotStarting, 10s - 1us, 0s) == 0);
  CHECK(count(StallCause::kUnfinishedWrite, 10s, 1h) == 1);
  CHECK(count(StallCause::kBusyWorkers, 24h, 60s) == 0);
  CHECK(count(static_cast<StallCause>(200), 24h, 60s) == 0);
}

TEST_CASE("An idle store finds its hung disk when it is asked, and logs the stall once") {
  ProgressWorld w;
  w.pass(5s);
  w.owner.disk_stands_still = true;
  w.pass_without_stall(20s);
  w.owner.notes.clear();
  w.probe(call::ReadReport::Probe::kWrite);
  w.pass(30s);
  CHECK(stalls_at(w.owner, 1h) == StallCauses{StallCause::kUnfinishedWrite});
  CHECK(w.owner.notes.size() == 1);
  w.owner.disk_stands_still = false;
  w.pass(2s);
  CHECK(stalls_at(w.owner).empty());
  CHECK(w.owner.notes.back() == "the store is no longer stalled");
}

TEST_CASE("However often a store is asked, it tries at most one write in a second") {
  ProgressWorld w;
  w.pass(5s);
  const auto before = w.owner.synced;
  for (int i = 0; i < 100; ++i) {
    w.probe(call::ReadReport::Probe::kAdd);
    w.advance(50ms);
  }
  CHECK(w.owner.synced - before == 5);
}

TEST_CASE("Jobs of ten minutes that fill all slots are no stall, whichever queue they are in",
          "[regular]") {
  ProgressWorld w;
  w.set({{"topics", "other"}}, "second");
  auto& worker = w.worker(2);
  w.add_jobs(20);
  w.add_jobs(20, new_job("other"));
  w.pass_without_stall(10min);
  w.finish(worker, 0);
  w.pass_without_stall(30s);
}

TEST_CASE("A limit, an order, a rate, a suspension and a stated delay are no stall") {
  ProgressWorld w;
  const auto options =
      GENERATE(ParamSet{{"concurrency", 1}}, ParamSet{{"type", "ordered"}},
               ParamSet{{"rate", "1/h"}}, ParamSet{{"parallel", 1}}, ParamSet{{"suspended", true}});
  w.set(options);
  auto& worker = w.worker(4);
  w.add_jobs(3);
  w.pass_without_stall(20s);
  for (std::size_t ended = 0, round = 0; round < 10; ++round) {
    if (ended < worker.started.size())
      w.finish(worker, ended++, {JobEnd::Kind::kHandBack, {}, {}, 2s});
    w.pass_without_stall(3s);
  }
}

TEST_CASE("Runs past their time limit stall their consumer, and with all slots its queue") {
  ProgressWorld w;
  w.set({{"time_limit", 1}, {"max_attempts", 1}});
  auto& worker = w.worker(2);
  w.add_jobs(1);
  w.pass(12s);
  CHECK(stalls_at(worker) == StallCauses{StallCause::kEndedRuns});
  CHECK(stalls_at(w.owner).empty());
  w.add_jobs(20);
  w.pass(25s);
  CHECK(stalls_at(w.owner) == StallCauses{StallCause::kWorkersStuck});
  w.set({{"time_limit", 3600}});
  for (const std::size_t run : {0U, 1U}) w.finish(worker, run);
  w.pass(6s);
  CHECK(stalls_at(w.owner).empty());
}

TEST_CASE("Jobs that are handed back again and again stall their queue until one of them ends") {
  ProgressWorld w;
  auto& worker = w.worker(2);
  w.add_jobs(3);
  std::size_t ended = 0;
  for (int second = 0; second < 75; ++second) {
    w.advance(1s);  // Each look finds another number of them running.
    for (const auto started = worker.started.size(); ended < started;)
      w.finish(worker, ended++, {JobEnd::Kind::kHandBack, {}, {}, {}});
  }
  CHECK(stalls_at(w.owner, 60s) == StallCauses{StallCause::kHandedBack});
  REQUIRE(w.until([&] { return worker.started.size() > ended; }));
  w.finish(worker, ended);
  w.pass(2s);
  w.pass_without_stall(60s);
}

TEST_CASE("Neither a healthy topic nor a long job hides a topic that is handed back") {
  ProgressWorld w;
  auto& worker = w.worker(4);
  w.add_jobs(1, new_job("long"));
  const JobId job = w.add_jobs(1, new_job("invoice")).front();
  for (int round = 0; round < 35; ++round) {
    w.add_jobs(1, new_job("mail"));
    w.end_runs(worker, "mail", {}, 1s);
    w.end_runs(worker, "invoice", {JobEnd::Kind::kHandBack, {}, {}, {}}, 1s);
  }
  CHECK(stalls_at(w.owner, 60s) == StallCauses{StallCause::kHandedBack});
  CHECK(w.longest_wait().topic == "invoice");
  CHECK(w.longest_wait().job == job);
}

TEST_CASE("A failing job that halts an order is named with its error, until it succeeds") {
  ProgressWorld w;
  w.set({{"type", "ordered"}});
  auto& worker = w.worker(2);
  const JobId first = w.add_jobs(1, new_job("book")).front();
  w.add_jobs(5, new_job(GENERATE("book", "other")));
  w.end_runs(worker, "book", failed_run(), 70s);
  CHECK(stalls_at(w.owner, 60s) == StallCauses{StallCause::kBehindFailures});
  const auto stall = progress::find_stalls(w.owner.peer->progress(), 60s).at(0).work;
  CHECK(stall.job == first);
  CHECK(stall.error == "the ledger is closed");
  CHECK(stall.detail.ends_with("the job ahead waits for its next attempt"));
  w.end_runs(worker, "book", {}, 120s);
  w.pass_without_stall(20s);
}

TEST_CASE("A short second run of a failing job keeps the clock of the jobs behind it") {
  ProgressWorld w;
  w.set({{"type", "ordered"}, {"backoff", 20}});
  auto& worker = w.worker(2);
  w.add_jobs(1, new_job("book"));
  w.add_jobs(1, new_job("other"));
  w.end_runs(worker, "book", failed_run(), 40s);
  REQUIRE(worker.started.size() == 2);
  CHECK(w.longest_wait().age >= 35s);
}

TEST_CASE("A job that was handed over stalls the later jobs of its key only while it fails") {
  TravelWorld w;
  const auto pass = [&](int seconds) {
    for (; seconds > 0; --seconds) w.advance(1s);
  };
  const auto add = [&](const char* key) {
    auto job = new_job(key);
    job.extras.edit().key = key;
    w.add_at(w.owner, job);
  };
  w.set({{"backoff", 60}});
  add("long");
  add("failing");
  REQUIRE(w.until([&] { return w.headway(w.owner, call::HandOver{})->awaited.empty(); }));
  w.headway(w.owner, call::HandOver{call::HandOver::Step::kStay}).value();
  auto& worker = w.worker(4);
  REQUIRE(w.until([&] { return worker.started.size() == 2; }));
  w.finish(worker, worker.started[0].job->topic == "failing" ? 0 : 1, failed_run());
  add("long");
  pass(15);
  CHECK(stalls_at(w.owner).empty());
  add("failing");
  pass(15);
  REQUIRE(stalls_at(w.owner) == StallCauses{StallCause::kBehindFailures});
  CHECK(w.owner.peer->progress().waits.front().detail.ends_with("node-2 have not finished"));
  pass(50);
  REQUIRE(worker.started.size() == 3);
  CHECK(stalls_at(w.owner).empty());
}

TEST_CASE("After a restart, a schedule finds the job at the queue's home that causes its skips") {
  TravelWorld w;
  w.share();
  auto& worker = w.worker();
  JobSpec job{"work"};
  job.unique = GENERATE("", "own key");
  call::ChangeSchedule set{call::ChangeSchedule::How::kSet, "s", wire::ChangeId::from_halves(1, 1)};
  set.definition = to_definition({.when = {"every 1s"}, .job = job}).value();
  w.call_at(w.other, set).value();
  for (int start = 0; start < 2; ++start) {
    for (int step = 0; step < 250; ++step) w.advance(100ms);
    REQUIRE(stalls_at(w.other) == StallCauses{StallCause::kScheduleSkips});
    CHECK(w.other.peer->progress().waits.front().job == worker.started.at(0).job->id);
    w.start_again(w.other);
  }
}

TEST_CASE("Runs that fail excuse no wait for their slots or their limit, however long they take") {
  ProgressWorld w;
  w.set(GENERATE(ParamSet{{"concurrency", 1}}, ParamSet{{"hwm", 2}}));
  auto& worker = w.worker(2);
  w.add_jobs(300, new_job("broken"));
  w.add_jobs(1, new_job("behind"));
  w.end_runs(worker, "broken", failed_run(), 80s, GENERATE(1s, 20s));
  CHECK(stalls_at(w.owner).size() == 2);
  CHECK(w.longest_wait().cause == StallCause::kFailing);
  CHECK(w.longest_wait().age >= 70s);
}

TEST_CASE("Neither a rate nor another key's long job hides failing jobs") {
  ProgressWorld w;
  auto& worker = w.worker(2);
  auto job = new_job("book");
  if (GENERATE(false, true)) {
    w.set({{"rate", "12/m"}});
  } else {
    job.extras.edit().key = "long";
    w.add_jobs(2, job);
    w.pass(1s);
    w.ended.emplace(&worker, 0);
    job.extras.edit().key = "failing";
  }
  w.add_jobs(30, job);
  w.end_runs(worker, "book", failed_run(), 25s);
  for (int second = 0; second < 10; ++second) {
    w.end_runs(worker, "book", failed_run(), 1s);
    CHECK(stalls_at(w.owner).size() == 1);
  }
}

TEST_CASE("A stated time for the first retry is no stall of an order") {
  ProgressWorld w;
  w.set({{"type", "ordered"}});
  auto& worker = w.worker(2);
  w.add_jobs(3, new_job("book"));
  w.end_runs(worker, "book", {JobEnd::Kind::kFail, {}, "too many requests", 5min}, 2s);
  w.pass_without_stall(1min);
}

TEST_CASE("Long jobs that have failed together once are no stall") {
  ProgressWorld w;
  auto& worker = w.worker(2);
  w.add_jobs(20, new_job("frame"));
  w.end_runs(worker, "frame", failed_run(), 2min, 2min);
  w.pass_without_stall(2min);
}

TEST_CASE("A task that always fails beside a healthy task is reported until it succeeds") {
  ProgressWorld w;
  w.set({{"max_attempts", 100}, {"max_backoff", 20}});
  auto& worker = w.worker(4);
  const JobId job = w.add_jobs(1, new_job("charge")).front();
  const auto work = [&](const JobEnd& end, int seconds) {
    for (; seconds > 0; seconds -= 2) {
      w.add_jobs(1, new_job("mail"));
      w.end_runs(worker, "mail", {}, 1s);
      w.end_runs(worker, "charge", end, 1s);
    }
  };
  work(failed_run(), 70);
  for (int look = 0; look < 20; ++look) {
    REQUIRE(stalls_at(w.owner, 60s) == StallCauses{StallCause::kUnsuccessful});
    work(failed_run(), 2);
  }
  CHECK(w.longest_wait().topic == "charge");
  CHECK(w.longest_wait().job == job);
  CHECK(w.longest_wait().error == "the ledger is closed");
  work({}, 30);
  CHECK(stalls_at(w.owner).empty());
}

TEST_CASE("The clock of a failing task ends with its last unsuccessful job") {
  ProgressWorld w;
  w.set({{"max_attempts", 6}});
  auto& worker = w.worker(2);
  w.add_jobs(1, new_job("charge"));
  auto later = new_job("charge");
  later.extras.edit().delay = 1h;
  w.add_jobs(1, later);
  w.end_runs(worker, "charge", failed_run(), 18s);
  CHECK(stalls_at(w.owner) == StallCauses{StallCause::kUnsuccessful});
  w.end_runs(worker, "charge", failed_run(), 40s);
  w.pass_without_stall(15s);
}

TEST_CASE("The clock of a failing task goes on when its topic moves to another queue") {
  ProgressWorld w;
  w.set({{"max_attempts", 100}, {"max_backoff", 20}});
  auto& worker = w.worker(2);
  w.add_jobs(1, new_job("charge"));
  w.end_runs(worker, "charge", {}, 2s);  // Only the old queue counts this success.
  w.add_jobs(1, new_job("charge"));
  w.end_runs(worker, "charge", failed_run(), 70s);
  REQUIRE(stalls_at(w.owner, 60s) == StallCauses{StallCause::kUnsuccessful});
  w.set({{"topics", "charge"}, {"max_attempts", 100}, {"max_backoff", 20}}, "money");
  w.end_runs(worker, "charge", failed_run(), 5s);
  CHECK(stalls_at(w.owner, 60s) == StallCauses{StallCause::kUnsuccessful});
}

TEST_CASE("Failures just before a success with another priority make no failing task") {
  ProgressWorld w;
  w.set({{"backoff", 600}});
  auto& worker = w.worker(8);
  w.add_jobs(3, new_job("charge"));
  auto urgent = new_job("charge");
  urgent.priority = 9;
  w.advance(1s);
  w.add_jobs(1, urgent);
  REQUIRE(w.until([&] { return worker.started.size() == 4; }));
  for (std::size_t i = 0; i < 4; ++i) w.finish(worker, i, i < 3 ? failed_run() : JobEnd{});
  w.pass_without_stall(30s);
}

TEST_CASE("Two failures, and first retries at a stated time, make no failing task") {
  ProgressWorld w;
  w.set({{"backoff", 600}});
  auto& worker = w.worker(8);
  w.add_jobs(2, new_job("charge"));
  w.end_runs(worker, "charge", failed_run(), 2s);
  w.add_jobs(5, new_job("charge"));
  w.end_runs(worker, "charge", {JobEnd::Kind::kFail, {}, "too many requests", 5min}, 2s);
  w.pass_without_stall(30s);
}

TEST_CASE("A run that outlasts the unsuccessful runs pauses their clock") {
  ProgressWorld w;
  auto& worker = w.worker(4);
  w.add_jobs(3, new_job("film"));
  w.end_runs(worker, "film", failed_run(), 3s);
  w.pass_without_stall(60s);
}

TEST_CASE("The clock of a failing task goes on after the owner's restart") {
  TravelWorld w;
  w.set({{"max_attempts", 100}});
  auto& worker = w.worker(2);
  w.add_at(w.owner, new_job("charge"));
  std::size_t ended = 0;
  for (int second = 0; second < 75; ++second) {
    w.advance(1s);
    if (ended < worker.started.size()) w.finish(worker, ended++, failed_run());
  }
  REQUIRE(stalls_at(w.owner, 60s) == StallCauses{StallCause::kUnsuccessful});
  // An owner that ends again during its first passes must leave the clock to its successor.
  if (const Millis short_life{GENERATE(0, 300, 700, 1'100, 1'500, 2'100)}; short_life > 0s) {
    REQUIRE(w.restart(w.owner));
    w.advance(short_life);
  }
  w.start_again(w.owner);
  w.advance(1s);
  CHECK(stalls_at(w.owner, 60s) == StallCauses{StallCause::kUnsuccessful});
}

TEST_CASE("Runs that last far longer than a hundred successes excuse no wait") {
  ProgressWorld w;
  const bool has_limit = GENERATE(false, true);
  const std::size_t successes = GENERATE(99U, 100U);
  w.set(GENERATE(ParamSet{{"concurrency", 1}}, ParamSet{{"hwm", 2}}, ParamSet{{"hwm", 50}}));
  if (has_limit) w.set({{"time_limit", 3600}});
  auto& worker = w.worker(2);
  for (std::size_t run = 0; run < successes; ++run) {
    w.add_jobs(1, new_job("charge"));
    REQUIRE(w.until([&] { return worker.started.size() > run; }));
    w.finish(worker, run);
  }
  w.add_jobs(6, new_job("charge"));
  if (has_limit || successes < 100) return w.pass_without_stall(25s);
  w.pass(25s);
  CHECK(stalls_at(w.owner) == StallCauses{StallCause::kHung});
  CHECK_FALSE(w.longest_wait().job.is_zero());
}

TEST_CASE("A suspended queue that keeps dropping jobs is reported until it is resumed") {
  ProgressWorld w;
  w.set({{"max_length", 1}, {"overflow", "drop_oldest"}, {"suspended", true}});
  w.worker(2);
  for (int round = 0; round < 5; ++round) {
    w.add_jobs(1);
    w.pass(25s);
  }
  CHECK(stalls_at(w.owner, 60s) == StallCauses{StallCause::kDiscarded});
  w.set({{"suspended", false}});
  w.pass(2s);
  CHECK(stalls_at(w.owner).empty());
}

TEST_CASE("Dropped and expired jobs reset no clock, even if each job has a topic of its own") {
  ProgressWorld w;
  const bool expires = GENERATE(false, true);
  if (!expires) w.set({{"max_length", 2}, {"overflow", "drop_oldest"}});
  for (int sensor = 0; sensor < 25; ++sensor) {
    auto job = new_job("reading." + std::to_string(sensor));
    if (expires) job.extras.edit().expires_in = 500ms;
    w.add_jobs(1, job);
    w.pass(3s);
  }
  CHECK(w.longest_wait().cause == StallCause::kNoWorker);
  CHECK(w.longest_wait().age >= 60s);
  w.worker(4);
  w.pass(12s);
  CHECK(w.owner.peer->progress().waits.empty());
}

TEST_CASE("A suspension pauses a clock, and a busy worker clears it") {
  ProgressWorld w;
  w.add_jobs(20);
  w.pass(20s);
  w.set({{"suspended", true}});
  w.pass(60s);
  CHECK(w.owner.peer->progress().waits.empty());
  w.set({{"suspended", false}});
  w.pass(10s);
  CHECK(std::chrono::abs(w.longest_wait().age - 28s) <= 2s);
  w.worker(1);
  w.pass(3s);
  CHECK(w.owner.peer->progress().waits.empty());
}

TEST_CASE("Among thousands of topics, the report has only the few that have waited longest") {
  ProgressWorld w;
  w.add_jobs(1, new_job("zebra"));
  w.pass(10s);
  for (int batch = 0; batch < 6; ++batch) {
    call::AddJobs add;
    for (int i = 0; i < 500; ++i)
      add.jobs.push_back(new_job("t" + std::to_string(500 * batch + i)));
    w.owner.peer->ask(w.now, w.next_call(), std::move(add), kNever);
  }
  w.pass(8s);
  CHECK(w.owner.peer->progress().waits.size() == 3);
  CHECK(w.longest_wait().topic == "zebra");
}

TEST_CASE("Runs that wait for each other's full queues are a stall, and a working child is none") {
  ProgressWorld w;
  for (const char* name : {"a", "b"}) w.set({{"topics", name}, {"concurrency", 1}}, name);
  auto& worker = w.worker(4);
  const auto await = [&](std::size_t run, const char* topic) {
    const JobId awaited = w.add_jobs(1, new_job(topic)).front();
    worker.peer->on_job_awaits(worker.started.at(run).run, awaited);
    worker.peer->on_job_waiting(worker.started.at(run).run, true);
  };
  for (const char* topic : {"a", "b"}) w.add_jobs(1, new_job(topic));
  await(0, "b");
  w.pass_without_stall(30s);
  await(1, "a");
  w.pass(15s);
  CHECK(stalls_at(w.owner) == StallCauses(2, StallCause::kDeadlock));
}

TEST_CASE("A long wait for a worker is no stall in the first second with a worker") {
  ProgressWorld w;
  w.set({{"time_limit", 1}, {"max_attempts", 1}});
  w.worker(1);
  w.add_jobs(1);
  w.pass(3s);
  w.set({{"nodes", "rack = 1"}});
  w.add_jobs(1);
  w.pass(15s);
  REQUIRE(w.longest_wait().cause == StallCause::kNoWorker);
  w.advance(500ms);  // The owner looks once in a second.
  w.set({{"nodes", Value()}});
  for (int step = 0; step < 10; ++step) {
    w.advance(100ms);
    REQUIRE(stalls_at(w.owner).empty());
  }
  w.pass(2s);
  CHECK(stalls_at(w.owner) == StallCauses{StallCause::kWorkersStuck});
}

TEST_CASE("Jobs that cannot reach their queue's home are stranded until the home is back") {
  ProgressWorld w;
  auto& host = w.add(2, true);
  w.meet();
  w.set({{"topics", "far"}, {"scope", "cluster"}}, "far");
  w.pass(3s);
  w.owner.cut = true;
  host.peer->ask(w.now, w.next_call(), call::AddJobs{false, {new_job("far")}}, kNever);
  w.pass(15s);
  CHECK(stalls_at(host) == StallCauses{StallCause::kStranded});
  w.owner.cut = false;
  CHECK(w.until([&] { return stalls_at(host).empty(); }));
}

}  // namespace
}  // namespace headrace
