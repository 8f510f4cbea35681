// Workers that cannot run a job, and workers that keep failing.
#include "headrace/limits/jobs.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

enum class RunEnd { kSucceeds, kFails, kFailsUnpausably, kFailsAttempt, kCannotRun };
constexpr Marks kOneAtATime{1, 0};

// The consumer ends its first job as a command worker does. Returns that job.
JobId end_run(OwnerWorld& w, TestConsumer& consumer, RunEnd how, Micros took = Slowdown::kQuick) {
  REQUIRE_FALSE(consumer.held.empty());
  const Arrived run = consumer.held.front();
  consumer.held.erase(consumer.held.begin());
  const SenderKey from{w.self, run.item.window.queue};
  consumer.window.on_started(from, run.item.head.id());
  consumer.window.on_ended(from, run.item.head.id());
  wire::JobDone done;
  done.token = run.item.token;
  done.job_number = run.item.job_number;
  done.took = took;
  if (how != RunEnd::kSucceeds) {
    const bool retries = how == RunEnd::kFailsAttempt;
    done.end = static_cast<std::uint8_t>(retries ? JobEnd::Kind::kFail : JobEnd::Kind::kGiveUp);
    if (retries) done.retry_after = Millis{0};
    done.error = "not found";
    done.cannot_run = how == RunEnd::kCannotRun;
    done.may_pause = how != RunEnd::kFailsUnpausably;
  }
  w.done(consumer, done);
  consumer.window.on_acknowledged(from, w.life, run.item.head.id());
  w.settle();
  return run.item.id;
}

QueueInfo default_queue(OwnerWorld& w) {
  QueueView seen;
  w.owner->statistics().view(w.now, "default",
                             [&](Result<QueueView> view) { seen = view.value(); });
  w.settle();
  return seen.queues.at(0);
}

// The worker `well` is busy with a job of its own, and `broken` is idle.
struct BrokenFarm {
  OwnerWorld w;
  TestConsumer& well = w.consumer(2, "*", kOneAtATime);
  JobId first = w.add(spec());
  TestConsumer& broken = w.consumer(3, "*", kOneAtATime);

  JobId add_refused(NewJob job = spec()) {
    const JobId id = w.add(std::move(job));
    REQUIRE(end_run(w, broken, RunEnd::kCannotRun) == id);
    return id;
  }
  // The broken worker fails its jobs at once, until it gets no more. Returns their number.
  std::size_t fail_at_once(RunEnd how = RunEnd::kFails) {
    std::size_t failed = 0;
    for (; !broken.held.empty(); ++failed) end_run(w, broken, how, Millis{5});
    return failed;
  }
  std::size_t fail_for(std::chrono::seconds time) {
    std::size_t failed = 0;
    for (; time.count() > 0; --time) {
      w.advance(std::chrono::seconds{1});
      failed += fail_at_once();
    }
    return failed;
  }
  std::uint64_t paused() const { return w.owner->counts().paused_workers; }
};

TEST_CASE_METHOD(BrokenFarm, "a job waits for an untried worker while later jobs pass it") {
  auto once = spec();
  once.max_attempts = 1;
  once.fixed_attempts = true;
  const JobId id = add_refused(once);
  w.advance(std::chrono::seconds{5});
  CHECK(broken.held.empty());
  CHECK(w.state(id) == JobState::kQueued);
  CHECK_THAT(w.info(id)->why, Catch::Contains("a worker that has not tried it"));
  const auto queue = default_queue(w);
  CHECK(queue.figures.queued == 1);
  CHECK(queue.figures.delayed == 0);
  CHECK_THAT(queue.why, Catch::Contains("1 job waits for a busy worker"));
  CHECK(queue.figures.oldest >= std::chrono::seconds{5});
  CHECK(queue.topics.at(0).figures.queued == 1);
  CHECK(queue.topics.at(0).figures.oldest == queue.figures.oldest);
  call::QueueMetricsRow scraped;
  w.owner->statistics().measure_queues(
      w.now, [&](const call::QueueMetrics& all) { scraped = all.queues.at(0); });
  w.settle();
  CHECK(scraped.queued == 1);
  CHECK(scraped.delayed == 0);
  CHECK(scraped.oldest_micros >= 5'000'000);
  REQUIRE(queue.failing.size() == 1);
  CHECK(queue.failing[0].node == broken.node);
  CHECK(queue.failing[0].last_error == "not found");

  const JobId later = w.add(spec());
  CHECK(broken.job().item.id == later);
  w.add(spec());
  end_run(w, well, RunEnd::kSucceeds);
  CHECK(well.job().item.attempt == 1);
  CHECK(end_run(w, well, RunEnd::kSucceeds) == id);
  CHECK(w.state(id) == JobState::kSucceeded);
}

TEST_CASE_METHOD(BrokenFarm, "a job is given up when every worker has tried it") {
  const JobId id = add_refused();
  end_run(w, well, RunEnd::kSucceeds);
  CHECK(end_run(w, well, RunEnd::kCannotRun) == id);
  const auto info = *w.info(id);
  CHECK(info.state == JobState::kGivenUp);
  CHECK(info.attempt == 1);
  CHECK(info.error == "not found");
  CHECK(info.errors.size() == 2);
}

TEST_CASE("the only worker gives up every job that it cannot run, and is not paused") {
  OwnerWorld w;
  auto& only = w.consumer(2, "*", kOneAtATime);
  for (const auto& id : w.add_many(std::vector(30, spec()))) {
    CHECK(end_run(w, only, RunEnd::kCannotRun) == id);
    CHECK(w.state(id) == JobState::kGivenUp);
  }
  CHECK(default_queue(w).failing.at(0).failures_in_a_row == 30);
}

TEST_CASE_METHOD(BrokenFarm, "a job that waits for an untried worker follows what happens") {
  const JobId id = add_refused();
  SECTION("a worker joins") { CHECK(w.consumer(4, "*", kOneAtATime).job().item.id == id); }
  SECTION("the last untried worker leaves") {
    w.owner->consumers().set_consumers(w.now, well.node, well.life, {});
    w.settle();
    CHECK(end_run(w, broken, RunEnd::kCannotRun) == id);
    CHECK(w.state(id) == JobState::kGivenUp);
  }
  SECTION("the job is stopped") {
    w.owner->changer().change(w.now, {{}, call::ChangeJobs::How::kStop, {w.info(id)->number}}, {},
                              [](const ChangedJobs&, const After&) {});
    w.settle();
    CHECK(w.state(id) == JobState::kStopped);
    end_run(w, well, RunEnd::kSucceeds);
    CHECK(well.held.empty());
  }
  SECTION("the queue is halted") {
    const QueueSpec& queue = *w.owner->queues().find("default");
    w.owner->exporter().halt(w.now, queue, "it moves", 0);
    end_run(w, well, RunEnd::kSucceeds);
    CHECK(w.info(id)->why == "it moves");
    w.owner->exporter().halt(w.now, queue, "", 0);
    w.settle();
    CHECK(well.job().item.id == id);
  }
}

TEST_CASE_METHOD(BrokenFarm, "a job that waits for an untried worker holds up its key only") {
  auto keyed = spec();
  keyed.extras.edit().key = "shot";
  const JobId ahead = add_refused(keyed);
  const JobId behind = w.add(keyed);
  CHECK(broken.held.empty());
  CHECK_THAT(w.info(behind)->why, Catch::Contains("a worker that has not tried it"));
  const JobId other = w.add(spec());
  CHECK(broken.job().item.id == other);
  end_run(w, well, RunEnd::kSucceeds);
  CHECK(end_run(w, well, RunEnd::kSucceeds) == ahead);
  CHECK(well.job().item.id == behind);
}

TEST_CASE_METHOD(BrokenFarm, "a restarted owner gives the other workers time to connect") {
  const JobId id = add_refused();
  w.consumers.clear();
  w.reopen();
  auto& same = w.consumer(3, "*", kOneAtATime);
  CHECK(end_run(w, same, RunEnd::kCannotRun) == id);
  CHECK(w.state(id) == JobState::kDelayed);
  auto& late = w.consumer(4);
  w.advance(std::chrono::seconds{6});
  const auto has_it = [&](const Arrived& run) { return run.item.id == id; };
  CHECK(std::ranges::any_of(late.held, has_it));
  CHECK(std::ranges::none_of(same.held, has_it));
}

TEST_CASE_METHOD(BrokenFarm, "beyond the limit of rerouted jobs, a job holds up its lane") {
  const auto ids = w.add_many(std::vector(limits::kReroutedJobs + 2, spec()));
  for (std::size_t i = 0; i <= limits::kReroutedJobs; ++i) end_run(w, broken, RunEnd::kCannotRun);
  CHECK(broken.held.empty());
  CHECK(w.owner->next_timer(w.now) > w.now.mono);
  end_run(w, well, RunEnd::kSucceeds);
  CHECK(well.job().item.id == ids.front());
  CHECK(broken.job().item.id == ids.back());
}

TEST_CASE_METHOD(BrokenFarm, "a worker is paused when another one runs what it could not") {
  for (std::size_t i = 1; i < limits::kFailuresBeforePause; ++i) add_refused();
  end_run(w, well, RunEnd::kSucceeds);
  end_run(w, well, RunEnd::kSucceeds);
  CHECK(paused() == 0);
  add_refused();
  end_run(w, well, RunEnd::kSucceeds);
  REQUIRE(paused() == 1);
  CHECK(default_queue(w).failing.at(0).paused_until == w.now.wall + std::chrono::minutes{1});
  CHECK_THAT(w.log().notes.back(), Catch::Contains("failed 10 jobs in a row"));
  const JobId waiting = w.add(spec());
  CHECK(broken.held.empty());

  SECTION("the pause ends by itself, and the next one is twice as long") {
    w.advance(std::chrono::seconds{59});
    CHECK(broken.held.empty());
    w.advance(std::chrono::seconds{1});
    end_run(w, well, RunEnd::kSucceeds);
    CHECK(paused() == 0);
    while (!broken.held.empty()) end_run(w, broken, RunEnd::kCannotRun);
    CHECK(w.info(waiting)->errors.size() == 1);
    end_run(w, well, RunEnd::kSucceeds);
    CHECK(default_queue(w).failing.at(0).paused_until == w.now.wall + std::chrono::minutes{2});
  }
  SECTION("the pause is lifted") {
    CHECK(w.owner->health().resume_workers(w.now, well.node) == 0);
    CHECK(w.owner->health().resume_workers(w.now, broken.node) == 1);
    w.settle();
    CHECK(default_queue(w).failing.empty());
    // The repaired worker also takes the jobs that it could not run before.
    while (!broken.held.empty()) end_run(w, broken, RunEnd::kSucceeds);
    CHECK(w.state(waiting) == JobState::kSucceeded);
    CHECK(w.owner->counts().waiting == 0);
  }
  SECTION("jobs say why they wait when only the paused worker is left") {
    w.owner->consumers().set_consumers(w.now, well.node, well.life, {});
    w.settle();
    CHECK_THAT(w.info(waiting)->why, Catch::Contains("is paused"));
    CHECK(w.state(waiting) == JobState::kQueued);
  }
}

TEST_CASE_METHOD(BrokenFarm, "a worker that fails while another succeeds is paused if it agrees") {
  const auto how = GENERATE(RunEnd::kFails, RunEnd::kFailsUnpausably);
  w.add_many(std::vector(40, spec()));
  for (std::size_t i = 0; i < limits::kFailuresBeforePause; ++i) {
    CHECK(paused() == 0);
    end_run(w, well, RunEnd::kSucceeds);
    end_run(w, broken, how);
  }
  CHECK(paused() == (how == RunEnd::kFails ? 1 : 0));
  CHECK(broken.held.empty() == (how == RunEnd::kFails));
}

TEST_CASE_METHOD(BrokenFarm, "a worker is paused if it fails the retries that another completes") {
  w.add_many(std::vector(12, spec()));
  for (int i = 0; i < 12; ++i) end_run(w, broken, RunEnd::kFailsAttempt);
  w.advance(Millis{1});
  for (int i = 0; i < 4; ++i) end_run(w, well, RunEnd::kSucceeds);
  CHECK(paused() == 0);
  end_run(w, broken, RunEnd::kFailsAttempt);  // It received this job before those successes.
  CHECK(paused() == 0);
  end_run(w, broken, RunEnd::kFailsAttempt);
  CHECK(paused() == 1);
}

TEST_CASE_METHOD(BrokenFarm, "a worker that fails at once is slowed down beside a busy worker") {
  const auto ids = w.add_many(std::vector(80, spec()));
  REQUIRE(fail_at_once() == limits::kFailuresBeforePause);
  CHECK_THAT(w.log().notes.back(), Catch::Contains("is slowed down"));
  CHECK_THAT(w.info(ids.back()).value().why, Catch::Contains("is slowed down"));

  SECTION("its rests double up to a minute") {
    CHECK(fail_for(std::chrono::seconds{1 + 2 + 4 + 8 + 16 + 32}) == 6);
    CHECK(fail_for(std::chrono::minutes{2}) == 2);
  }
  SECTION("its rests grow longer once the other worker has succeeded") {
    end_run(w, well, RunEnd::kSucceeds);
    CHECK(fail_for(std::chrono::seconds{1 + 2 + 4 + 8 + 16 + 32 + 64 + 127}) == 7);
  }
  SECTION("a success ends the slowdown") {
    w.advance(std::chrono::seconds{1});
    end_run(w, broken, RunEnd::kSucceeds);
    CHECK(fail_at_once() == limits::kFailuresBeforePause);
  }
  SECTION("a job that lasts ends the slowdown") {
    for (int i = 0; i < 12; ++i) w.advance(std::chrono::seconds{1});
    CHECK(fail_at_once() == limits::kFailuresBeforePause);
  }
  SECTION("a resumed host returns to full speed") {
    w.owner->health().resume_workers(w.now, broken.node);
    w.settle();
    CHECK(fail_at_once() == limits::kFailuresBeforePause);
  }
  SECTION("the worker is not slowed down once it is alone") {
    CHECK(fail_for(std::chrono::seconds{7}) == 3);
    w.owner->consumers().set_consumers(w.now, well.node, well.life, {});
    CHECK(fail_for(std::chrono::seconds{1}) >= 67);
  }
  SECTION("bad jobs do not wait when the other worker fails them too") {
    while (!well.held.empty()) end_run(w, well, RunEnd::kFails, Millis{5});
    CHECK(w.owner->counts().waiting == 0);
  }
}

TEST_CASE_METHOD(BrokenFarm, "a worker is not slowed down against its will, or for no gain") {
  w.add_many(std::vector(30, spec()));
  CHECK(fail_at_once(GENERATE(RunEnd::kFailsUnpausably, RunEnd::kCannotRun)) == 30);
}

TEST_CASE("a worker is slowed down only beside a worker that takes all its topics") {
  const auto [of_busy, of_failing, is_slowed] =
      GENERATE(table<std::string, std::string, bool>({{"render.a", "render.*", false},
                                                      {"render.*", "render.>", false},
                                                      {"render.>", "*", false},
                                                      {"*.a", "render.*", false},
                                                      {"render.*", "render.a", true},
                                                      {"render.>", "render.*", true},
                                                      {"*", "render.>", true}}));
  OwnerWorld w;
  w.consumer(2, of_busy, kOneAtATime);
  w.add(spec("render.a"));
  TestConsumer& failing = w.consumer(3, of_failing, kOneAtATime);
  w.add_many(std::vector(30, spec("render.a")));
  std::size_t failed = 0;
  for (; !failing.held.empty(); ++failed) end_run(w, failing, RunEnd::kFails, Millis{5});
  CHECK(failed == (is_slowed ? limits::kFailuresBeforePause : 30));
}

TEST_CASE("a batch of bad jobs pauses nobody, however the workers share it") {
  const auto bad_end = GENERATE(RunEnd::kFails, RunEnd::kFailsAttempt, RunEnd::kCannotRun);
  const auto seed = GENERATE(range(1U, 7U));
  Random random(seed);
  OwnerWorld w;
  const std::array workers{&w.consumer(2, "*", kOneAtATime), &w.consumer(3, "*", {16, 8}),
                           &w.consumer(4, "*", {4, 1})};
  const auto ids = w.add_many(std::vector(120, spec()));
  const std::set<JobId> bad(ids.begin() + 30, ids.begin() + 80);
  for (int steps = 0; w.ends.size() < ids.size(); ++steps) {
    REQUIRE(steps < 10'000);
    w.advance(Millis{1});
    TestConsumer& worker = *workers.at(random.chance(0.6) ? seed % 3 : random.below(3));
    if (worker.held.empty()) continue;
    end_run(w, worker, bad.contains(worker.job().item.id) ? bad_end : RunEnd::kSucceeds, Millis{1});
    REQUIRE(w.owner->counts().paused_workers == 0);
  }
  CHECK(w.owner->counts().unsuccessful == bad.size());
}

}  // namespace
}  // namespace headrace::job
