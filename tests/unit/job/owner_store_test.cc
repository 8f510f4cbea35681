// The rows of jobs: how many there are, what crashes and damage leave of them, and that all go in the end.
#include "core/job_store/upgrade.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "tests/unit/job/owner_world.h"
#include "tools/sim/format1.h"

namespace headrace::job {
namespace {

using keys::Space;
using namespace std::chrono_literals;

std::size_t rows_of_jobs(OwnerWorld& w) {
  std::size_t rows = 0;
  for (const auto space : {Space::kContents, Space::kStandings, Space::kErrors, Space::kJobId,
                           Space::kPayload, Space::kResult}) {
    rows += w.rows(space);
  }
  return rows;
}

// Ends the turn, and the process after so many of its commits. True if those were all.
bool crash_after(OwnerWorld& w, std::size_t written) {
  w.owner->end_turn(w.now);
  const auto commits = w.now.end().commits;
  for (std::size_t i = 0; i < commits.size(); ++i) {
    REQUIRE(commits[i].batch.bytes() <= limits::kCommitBytes);
    if (i < written) REQUIRE(w.store.write(commits[i].batch, true));
  }
  w.reopen();
  return written >= commits.size();
}

Value blob_of(std::size_t bytes) { return {Blob{Bytes(bytes, 'r')}}; }
Bytes result_of(std::size_t bytes) { return encode(blob_of(bytes), limits::kResultBytes).value(); }

void spoil(OwnerWorld& w, Space space) {
  WriteBatch batch;
  {
    const auto snapshot = w.store.snapshot().value();
    const auto first = snapshot->cursor();
    first->seek(keys::space(space));
    batch.put(first->key(), "not a record");
  }
  REQUIRE(w.store.write(batch, true));
}

}  // namespace

TEST_CASE("Jobs of one turn share their rows, and those of many turns come to") {
  OwnerWorld w;
  w.add_many(std::vector(1024, spec("waits")));
  CHECK(w.rows(Space::kStandings) == 4);
  CHECK(w.rows(Space::kContents) <= 16);
  auto& consumer = w.consumer(2, "work");
  for (int i = 0; i < 200; ++i) {
    w.add(spec());
    w.finish(consumer);
  }
  w.advance(100ms);
  CHECK(w.rows(Space::kStandings) == 5);
  CHECK(w.stored(JobState::kSucceeded) == 200);
}

TEST_CASE("An add of several batches is all or none, after whichever of them the process ends") {
  std::vector<NewJob> jobs;
  for (std::uint64_t i = 0; i < 30; ++i) {
    jobs.push_back({.id = JobId::from_halves(9, i),
                    .topic = "work",
                    .params = Bytes(200'000, 'p'),
                    .payload = Bytes(i == 20 ? 7 << 20 : 100 * i, 'x')});
  }
  for (std::size_t written = 0;; ++written) {
    OwnerWorld w;
    w.begin_add(99, jobs);
    const bool all = crash_after(w, written);
    CHECK(w.stored() == (all ? 30 : 0));
    CHECK((rows_of_jobs(w) > 0) == all);
    w.add_many(jobs, true);
    CHECK(w.consumer(2, "*", {100, 1}).held.size() == 30);
    CHECK((w.blobs.begin()->second == jobs[20].payload));
    if (!all) continue;
    CHECK(written >= 4);
    break;
  }
}

TEST_CASE("The largest add and the largest result keep to the size of a batch") {
  OwnerWorld w;
  auto& consumer = w.consumer(2);
  const auto id = w.add(spec());
  const auto result = result_of(limits::kJobPayloadBytes);
  const wire::JobDone done{consumer.job().item.token, id.low(), 0, result, {}, {}};
  w.owner->completions().on_done(w.now, consumer.node, done);
  REQUIRE_FALSE(crash_after(w, 2));
  CHECK(w.state(id) == JobState::kActive);
  CHECK(w.rows(Space::kResult) == 0);
  w.done(consumer, done);
  CHECK((w.info(id)->result == blob_of(limits::kJobPayloadBytes)));
  w.begin_add(
      99, std::vector(limits::kAddMany, NewJob{.topic = "work", .not_before = WallTime::max()}));
  CHECK_FALSE(crash_after(w, 0));
}

TEST_CASE("Whatever happens to jobs between restarts, each has its outcome, and no row stays") {
  Random random(GENERATE(range(1U, 11U)));
  OwnerWorld w({.succeeded_count = 40},
               {.bytes_at_hand = random.below(30'000), .timers = random.below(9)});
  std::map<JobId, NewJob> open;
  std::vector<std::pair<JobId, std::size_t>> succeeded;
  std::set<JobId> cancelled;
  TestConsumer* consumer = &w.consumer(2);
  for (std::uint64_t step = 0; step < 900 || !open.empty(); ++step) {
    REQUIRE(step < 9000);
    if (step < 900 && random.chance(0.5)) {
      auto job =
          spec("work." + std::to_string(random.below(200)), static_cast<int>(random.below(10)));
      job.payload = Bytes(random.below(1000), static_cast<char>(step));
      job.max_attempts = 100;
      if (random.chance(0.3)) job.id = JobId::from_halves(9, step);
      if (random.chance(0.1)) job.not_before = w.now.wall + Millis{random.between(0, 9000)};
      open[w.add(job)] = job;
    }
    if (!consumer->held.empty() && random.chance(0.6)) {
      const auto i = random.below(consumer->held.size());
      const auto item = consumer->job(i).item;
      REQUIRE((item.payload.inlined == open.at(item.id).payload &&
               item.topic == open.at(item.id).topic));
      const auto kind = static_cast<JobEnd::Kind>(random.chance(0.7) ? 0 : random.below(3));
      const auto bytes = random.below(500);
      w.finish(*consumer, i, kind, "no", Millis{random.between(0, 6000)}, result_of(bytes));
      if (kind == JobEnd::Kind::kOk) succeeded.emplace_back(item.id, bytes);
      if (kind == JobEnd::Kind::kCancel) cancelled.insert(item.id);
      if (kind != JobEnd::Kind::kFail) open.erase(item.id);
    }
    if (random.chance(0.005)) {
      w.reopen();
      w.owner->on_dead(w.now, consumer->node);
      w.consumers.clear();
      consumer = &w.consumer(3 + step);
    }
    w.advance(Millis{random.between(1, 60)});
  }
  w.advance(200ms);
  for (std::size_t i = 0; i < succeeded.size(); ++i) {
    const auto info = w.info(succeeded[i].first);
    REQUIRE(info.has_value() == (i + 40 >= succeeded.size()));
    if (info) REQUIRE((info->result == blob_of(succeeded[i].second)));
  }
  for (const auto& id : cancelled) REQUIRE(w.info(id).value().error == "no");
  CHECK(w.log().notes.empty());
  w.skip(1h);
  CHECK(w.stored() == 40 + cancelled.size());
  w.remove_dead_letters();
  w.skip(23h);
  CHECK(rows_of_jobs(w) == 0);
  CHECK(w.owner->next_timer(w.now) == kNever);
}

TEST_CASE("What changes in a segment while it is being folded stays") {
  OwnerWorld w({.succeeded_age = 1s});
  auto& consumer = w.consumer(2);
  w.add(spec());
  w.finish(consumer);
  w.now.mono += 2s;
  w.turn();
  const auto folded = std::exchange(w.log().reads, {}).at(0)(*w.store.snapshot().value());
  const auto id = w.add(spec());
  folded(w.now);
  CHECK(w.state(id) == JobState::kActive);
  CHECK(w.stored() == 1);
  w.finish(consumer);
  w.skip(2s);
  CHECK(rows_of_jobs(w) == 0);
}

TEST_CASE("A caller's id outlives its job by ten minutes, also through a restart") {
  OwnerWorld w({.succeeded_count = 0});
  auto job = spec();
  job.id = JobId::from_halves(5, 5);
  w.add(job);
  w.finish(w.consumer(2));
  w.reopen();
  w.skip(kIdKept - 1s);
  CHECK_FALSE(w.info(w.add(job, true)));
  w.skip(2s);
  CHECK(w.state(w.add(job, true)) == JobState::kQueued);
}

TEST_CASE("A full disk refuses new jobs, and answers a repeat as it did the first time") {
  OwnerWorld w;
  auto job = spec();
  job.id = JobId::from_halves(5, 5);
  w.add(job);
  w.owner->admission().refuse_adds(Error{Code::kFull, "full"});
  CHECK(w.add(job, true) == job.id);
  w.begin_add(99, {job, spec()}, true);
  w.settle();
  CHECK(w.answers.at(99).ids.error().code == Code::kFull);
}

TEST_CASE("Another node that opens a store goes on under the store's name, in a higher view") {
  OwnerWorld w;
  auto& first = w.consumer(1);  // at the node that made it
  const auto before = w.add(spec());
  const auto token = first.job().item.token;
  w.self = node_id(5);
  w.reopen();
  CHECK(w.state(before) == JobState::kActive);
  const auto after = w.add(spec());
  const auto item = w.consumer(2).job().item;
  CHECK(after.high() == before.high());
  CHECK(after.low() >> 32 == (before.low() >> 32) + 1);
  CHECK(item.token.life >> 32 == token.life >> 32);
  CHECK(item.token.number >> 32 == after.low() >> 32);
  CHECK(item.window.queue == "default@" + node_id(1).hex());
  w.done(first, {token, before.low(), 0, {}, {}, {}});
  CHECK(w.state(before) == JobState::kSucceeded);
}

TEST_CASE("A damaged row costs the jobs that it may tell of, and no others") {
  OwnerWorld w;
  const auto ids = w.add_many(std::vector(kSegmentJobs + 1, spec()));
  const auto space = GENERATE(Space::kStandings, Space::kContents, Space::kLane);
  spoil(w, space);
  w.reopen();
  auto& consumer = w.consumer(2, "*", {1000, 999});
  w.advance(2s);
  CHECK(consumer.held.back().item.id == ids.back());
  CHECK(w.find({.limit = 1000}).value().size() == consumer.held.size());
  CHECK(w.log().notes.empty() == (space == Space::kLane));
  CHECK(consumer.held.size() >= (space == Space::kLane       ? 257
                                 : space == Space::kContents ? 150
                                                             : 1));
}

TEST_CASE("Damage to a job that has ended keeps no other from being found, or from going") {
  OwnerWorld w;
  auto& consumer = w.consumer(2);
  for (const auto n : {1U, 2U}) {
    w.add({.id = JobId::from_halves(5, n), .topic = "work"});
    w.finish(consumer, 0, JobEnd::Kind::kOk, "", {}, result_of(1000));
  }
  spoil(w, GENERATE(Space::kContents, Space::kResult));
  CHECK(std::ranges::count_if(w.find({}).value(),
                              [](const auto& job) { return job.result.has_value(); }) == 1);
  w.skip(24h);
  CHECK(w.stored() == 0);
}

TEST_CASE("A job whose end is damaged does not run again") {
  OwnerWorld w;
  w.add(spec());
  w.finish(w.consumer(2));
  spoil(w, Space::kStandings);
  w.reopen();
  auto& next = w.consumer(3);
  w.advance(2 * kLease);
  CHECK(next.history.empty());
}

namespace {

// By its number: waiting, delayed, active, succeeded, given up.
Job old_job(const OwnerWorld& w, std::uint64_t n) {
  Job job;
  job.number = n;
  job.foreign_id = n % 2 == 0;
  job.id = JobId::from_halves(job.foreign_id ? 9 : w.self.high(), n);
  job.topic = "work." + std::to_string(n % 3);
  job.params = Bytes(n < 20 ? 500'000 : 1, 'p');
  job.payload = Bytes(n % 3 * 2500, 'x');
  job.attempts = 1;
  job.errors = {job.error = "once"};
  if (n % 5 == 1) job.due = w.now.wall + 5s;
  if (n % 5 == 2) job.dispatch = {{77, n}, node_id(3), 1000};
  if (n % 5 >= 3) {
    job.state = n % 5 == 3 ? JobState::kSucceeded : JobState::kGivenUp;
    job.finished = w.now.wall - 1h;
  }
  if (n % 5 == 3) job.result = result_of(n);
  return job;
}

}  // namespace

TEST_CASE(
    "A store of format 1 opens whole, after whichever commit of its upgrade the process ends") {
  constexpr std::array kStates{JobState::kQueued, JobState::kDelayed, JobState::kActive,
                               JobState::kSucceeded, JobState::kGivenUp};
  bool whole = false;
  for (std::uint64_t writes = 0; !whole; ++writes) {
    OwnerWorld w({}, {}, [&](OwnerWorld& world) {
      WriteBatch batch;
      for (std::uint32_t n = 1; n <= 300; ++n) sim::put_format1(batch, old_job(world, n), n % 3);
      REQUIRE(world.store.write(batch, true));
      sim::ShortLived first(world.store, writes);
      whole = upgrade(first, world.self, world.now, [](LogCode, const auto&) {}).has_value();
      REQUIRE(upgrade(world.store, world.self, world.now, [](LogCode, const auto&) {}));
    });
    CHECK(meta::format_version(*w.store.snapshot().value()).value() == 4);
    for (std::uint64_t n = 1; n <= 300; ++n) {
      const auto info = w.info(old_job(w, n).id).value();
      REQUIRE((info.state == kStates[n % 5] && info.errors == std::vector<std::string>{"once"}));
      if (n % 5 == 3) REQUIRE((info.result == blob_of(n)));
    }
    const TestConsumer runner(node_id(3), 1000, 1, {1, 0});
    for (std::uint64_t n = 2; n <= 300; n += 5) w.done(runner, {{77, n}, n, 0, {}, {}, {}});
    auto& consumer = w.consumer(2);
    w.advance(5s);
    for (int i = 0; i < 120; ++i) {
      const auto item = consumer.job().item;
      const auto was = old_job(w, item.job_number);
      REQUIRE((item.params == was.params && item.payload.inlined == was.payload &&
               item.topic == was.topic && item.attempt == 2));
      w.finish(consumer);
    }
    CHECK(w.stored(JobState::kSucceeded) == 240);
    w.remove_dead_letters();
    w.skip(7 * 24h);
    CHECK(rows_of_jobs(w) == 0);
    for (const char space : std::string("adhjrt")) CHECK(w.rows(Space{space}) == 0);
  }
}

TEST_CASE("A job whose topic lost its name in format 1 is listed, and never run") {
  OwnerWorld w({}, {}, [](OwnerWorld& world) {
    WriteBatch batch;
    for (const auto n : {25U, 26U, 27U}) sim::put_format1(batch, old_job(world, n), 1);
    batch.erase(keys::Key(keys::format1::kTopic).u32(1));
    REQUIRE(world.store.write(batch, true));
    REQUIRE(upgrade(world.store, world.self, world.now, [](LogCode, const auto&) {}));
  });
  CHECK(w.log().notes.size() == 1);
  auto& consumer = w.consumer(2);
  const auto next = w.add(spec("next"));
  w.advance(2min);
  REQUIRE(consumer.history.size() == 1);
  CHECK(consumer.history.front().id == next);
  const auto left = w.find({.state = JobState::kQueued}).value();
  CHECK(std::ranges::count(left, "", &JobInfo::topic) == 3);
}

}  // namespace headrace::job
