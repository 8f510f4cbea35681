// What becomes of a run when its worker and its owner cannot reach each other.
#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

NewJob leased_job(const std::string& key) {
  auto job = new_job();
  job.extras.edit().key = key;
  return job;
}

// Every way in which a job is under an order or a limit.
struct LimitCase {
  ParamSet options;
  std::string key;
};

LimitCase limit_case(int which) {
  const std::vector<LimitCase> all{{{{"concurrency", 1}}, ""},
                                   {{{"per_key", 1}}, "a"},
                                   {{{"type", "unordered"}}, "a"},
                                   {{{"type", "keyed"}}, ""},
                                   {{{"type", "ordered"}}, ""}};
  return all.at(static_cast<std::size_t>(which));
}

TEST_CASE("A job under a limit stops at 0.8 of the lease, and its place is free after 1.1") {
  const auto [options, key] = limit_case(GENERATE(range(0, 5)));
  JobWorld w;
  w.set(options);
  auto& first = w.worker();
  const auto ids = w.add_jobs(2, leased_job(key));
  const auto& second = w.worker();
  REQUIRE(first.started.size() == 1);
  first.cut = true;
  w.advance(20s);  // the last answered report is at most 3 s older than the cut
  CHECK(first.stopped.empty());
  w.advance(4100ms);
  CHECK(first.stopped.size() == 1);
  w.advance(8500ms);
  CHECK(second.started.empty());
  w.advance(1s);
  REQUIRE(second.started.size() == 1);
  CHECK(second.started.front().job->id == ids.front());
}

TEST_CASE("A revoked run under a limit keeps its place through a restart of its owner") {
  const auto [options, key] = limit_case(GENERATE(range(0, 5)));
  const bool handler_returns = GENERATE(false, true);
  JobWorld w;
  w.add(2, true);
  w.set(options);
  auto& worker = w.worker();
  const auto id = w.add_jobs(1, leased_job(key)).at(0);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  REQUIRE(w.until([&] {
    REQUIRE(w.request(call::HandOver{call::HandOver::Step::kPress, {}, false}));
    return !worker.stopped.empty();
  }));
  REQUIRE(w.restart(w.owner));
  const auto& second = w.worker();
  w.advance(20s);
  CHECK(second.started.empty());
  CHECK(w.info(id).state == JobState::kActive);
  if (handler_returns) w.finish(worker, 0);
  w.advance(handler_returns ? 2s : 15s);
  CHECK(worker.started.size() + second.started.size() == 2);
}

TEST_CASE("A queue that is moved by force starts no job under a limit for 1.1 leases") {
  auto [options, key] = limit_case(GENERATE(range(0, 5)));
  JobWorld w;
  TestPeer& next = w.add(2, true);
  const TestPeer& worker = w.worker(4);
  w.set(options.set("scope", "cluster").set("lease", 10));
  w.add_jobs(1, leased_job(key));
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.owner.cut = true;
  next.peer->ask(w.now, w.next_call(), call::MoveQueue{{}, "default", next.id(), true}, kNever);
  w.advance(2500ms);
  next.peer->ask(w.now, w.next_call(), call::AddJobs{false, {leased_job(key)}}, kNever);
  w.advance(8s);
  CHECK(worker.stopped.size() == 1);
  CHECK(worker.started.size() == 1);
  w.advance(2s);
  CHECK(worker.started.size() == 2);
}

TEST_CASE("A job on probation that crashes holds its order for 1.1 leases") {
  JobWorld w;
  w.set({{"type", "ordered"}, {"lease", 2}, {"max_crashes", 1}});
  const auto id = w.add_jobs(1).at(0);
  for (int crash = 1; crash <= 3; ++crash) {
    auto& worker = w.worker();
    REQUIRE(w.until([&] { return worker.started.size() == 1; }));
    CHECK(worker.started.front().job->terms->alone == (crash == 3));
    worker.cut = true;
    w.advance(2s);
    CHECK(w.info(id).state == JobState::kActive);
    w.advance(300ms);
    CHECK(w.info(id).state == (crash == 3 ? JobState::kGivenUp : JobState::kQueued));
  }
}

TEST_CASE("A job under no limit runs on through any outage, and its result counts") {
  // The longest outage outlasts the owner's memory of a worker without a store.
  const auto outage = GENERATE(3s, 40s, 200s);
  const bool owner_restarts = GENERATE(false, true);
  const bool ends_meanwhile = GENERATE(false, true);
  auto job = new_job();
  if (GENERATE(false, true)) {  // it asks its owner before it begins
    job.extras.edit().unique = "once";
    job.extras.edit().unique_until = UniqueUntil::kStarted;
  }
  CAPTURE(outage.count(), owner_restarts, ends_meanwhile, job.extras->unique);
  JobWorld w;
  auto& worker = w.worker(2);  // its free slot must not get the job a second time
  const auto id = w.add_jobs(1, job).at(0);
  REQUIRE(worker.started.size() == 1);
  worker.cut = true;
  w.advance(outage);
  if (ends_meanwhile) w.finish(worker, 0);
  if (owner_restarts) REQUIRE(w.restart(w.owner));
  w.advance(8s);
  worker.cut = false;
  w.advance(100s);
  if (!ends_meanwhile) {
    CHECK(w.info(id).state == JobState::kActive);
    w.finish(worker, 0);
  }
  CHECK(worker.stopped.empty());
  CHECK(worker.started.size() == 1);
  CHECK(w.info(id).state == JobState::kSucceeded);
  CHECK(w.info(id).deliveries == 1);
}

TEST_CASE("A run whose job has gone to another worker is told to stop when the owner is back") {
  const auto outage = GENERATE(40s, 200s);
  const bool owner_restarts = GENERATE(false, true);
  CAPTURE(outage.count(), owner_restarts);
  JobWorld w;
  auto& first = w.worker();
  const auto id = w.add_jobs(1).at(0);
  auto& second = w.worker();
  first.cut = true;
  w.advance(outage);
  REQUIRE(second.started.size() == 1);
  CHECK(first.stopped.empty());
  if (owner_restarts) REQUIRE(w.restart(w.owner));
  first.cut = false;
  REQUIRE(w.until([&] { return first.stopped.size() == 1; }));
  w.finish(first, 0);
  CHECK(w.info(id).state == JobState::kActive);
  w.finish(second, 0);
  CHECK(w.info(id).consumer == second.id());
}

TEST_CASE("Jobs that a returning worker had not begun run once, like the one that it had") {
  JobWorld w;
  auto& worker = w.worker(1, Marks{4, 2});
  w.add_jobs(10);
  for (int outages = 0; outages < 3; ++outages) {
    worker.cut = true;
    w.advance(40s);
    worker.cut = false;
    w.advance(40s);
  }
  CHECK(worker.stopped.empty());
  for (std::size_t i = 0; i < 10; ++i) {
    REQUIRE(w.until([&] { return worker.started.size() > i; }));
    w.finish(worker, i);
  }
  CHECK(w.count(JobState::kSucceeded) == 10);
  CHECK(worker.started.size() == 10);
}

TEST_CASE("A job that was stopped during the outage stays stopped, and its run is told") {
  JobWorld w;
  auto& worker = w.worker();
  const auto id = w.add_jobs(1).at(0);
  worker.cut = true;
  w.advance(40s);
  call::ChangeJobs stop;
  stop.how = call::ChangeJobs::How::kStop;
  stop.numbers = {w.info(id).number};
  REQUIRE(w.request(stop).value().count == 1);
  worker.cut = false;
  REQUIRE(w.until([&] { return worker.stopped.size() == 1; }));
  w.finish(worker, 0);
  CHECK(w.info(id).state == JobState::kStopped);
}

// The world checks the invariants about forgotten nodes after each step.
TEST_CASE("An owner keeps no piece from a worker that died in the middle of a large result") {
  JobWorld w;
  TestPeer& worker = GENERATE(false, true) ? w.add_leaf(2) : w.add(2, false);
  worker.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  w.add_jobs(1);
  REQUIRE(w.until([&] { return !worker.started.empty(); }));

  unsigned pieces = 0;
  w.loses = [&](BytesView message) {
    return kind_of(message) == wire::Kind::kJobDone ||
           (kind_of(message) == wire::Kind::kBlob && ++pieces > 1);
  };
  const Value result(Blob{Bytes(4 << 20, 'r')});
  w.finish(worker, 0, {JobEnd::Kind::kOk, encode(result, limits::kResultBytes).value(), {}, {}});
  REQUIRE(w.until([&] { return pieces > 1; }));
  worker.cut = true;
  w.advance(std::chrono::seconds{40});
  REQUIRE(w.until([&] { return !w.owner.events.forgotten.empty(); }));

  CHECK(w.owner.peer->members(w.now).size() == 1);
  CHECK(w.count(JobState::kQueued) == 1);
}

}  // namespace
}  // namespace headrace
