// Large adds and results take several turns, and still happen completely or not at all.
#include "core/call/event_row.h"
#include "core/call/workflow/item.h"
#include "core/job_store/mend.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

class StagingWorld : public OwnerWorld {
 public:
  StagingWorld() : OwnerWorld({}, {.slice_jobs = 4}) {}

  // Each caller has its own line. The answer is stored under `number`.
  void begin(std::uint64_t number, std::uint64_t caller, std::vector<NewJob> jobs) {
    const auto done = [this, number](const Result<Added>& added) {
      REQUIRE(results.emplace(number, added).second);
    };
    owner->admission().add(now, std::move(jobs), false, done, {.line = caller});
  }
  void turns(std::uint64_t count) {
    for (; count > 0; --count) turn();
  }
  void finish_all() {
    for (int round = 0; round < 200; ++round) settle();
    REQUIRE_FALSE(owner->admission().has_large_adds());
  }
  std::size_t bulk_rows() {
    using enum keys::Space;
    return rows(kContents) + rows(kJobId) + rows(kPayload);
  }

  std::map<std::uint64_t, Result<Added>> results;
};

// The payloads tell the jobs apart, and have rows of their own.
std::vector<NewJob> numbered_jobs(std::uint64_t count) {
  std::vector<NewJob> jobs(count, spec());
  for (std::uint64_t i = 0; i < count; ++i) {
    jobs[i].id = JobId::from_halves(99, i);
    jobs[i].payload = Bytes(600 + i, 'x');
  }
  return jobs;
}

TEST_CASE("a small add overtakes the large add of another caller, but not that of its own") {
  StagingWorld w;
  w.begin(1, 1, numbered_jobs(300));
  w.turns(20);
  CHECK(w.bulk_rows() > 0);
  CHECK(w.stored() == 0);
  w.begin(2, 1, {spec()});
  w.begin(3, 2, {spec()});
  CHECK(w.results.size() == 1);
  w.finish_all();
  if (GENERATE(false, true)) w.reopen();
  TestConsumer& worker = w.consumer(2, "*", {400, 1});
  w.advance(std::chrono::seconds{1});
  REQUIRE(worker.held.size() == 302);
  CHECK(worker.job(0).item.id == w.results.at(3)->ids.front());
  for (std::size_t i = 0; i < 300; ++i)
    CHECK(worker.job(i + 1).item.id == JobId::from_halves(99, i));
  CHECK(worker.job(301).item.id == w.results.at(2)->ids.front());
  CHECK(w.rows(keys::Space::kPayload) == 300);
}

TEST_CASE("a crash in any turn of a large add leaves all of its jobs or none of its rows") {
  StagingWorld w;
  const auto turns = GENERATE(range<std::uint64_t>(0, 16));
  w.begin(1, 1, numbered_jobs(40));
  w.turns(turns);
  w.begin(2, 2, {spec()});
  w.turn();
  w.reopen();
  const bool was_added = w.results.contains(1);
  CHECK((was_added || turns < 15));
  CHECK(w.stored() == (was_added ? 41 : 1));
  if (!was_added) CHECK(w.bulk_rows() == 1);
}

TEST_CASE("an ID that another caller adds during a large add has one job") {
  StagingWorld w;
  w.begin(1, 1, numbered_jobs(40));
  w.turns(GENERATE(range<std::uint64_t>(0, 13)));
  const auto count = GENERATE(2U, 40U);
  w.begin(2, 2, numbered_jobs(count));
  const bool crashes = count == 2 && GENERATE(false, true);
  crashes ? w.turns(1) : w.finish_all();
  w.reopen();
  const std::size_t jobs = crashes ? 2 : 40;
  CHECK(w.stored() == jobs);
  CHECK(w.rows(keys::Space::kPayload) == jobs);
  for (std::size_t i = 0; i < jobs; ++i) CHECK(w.info(JobId::from_halves(99, i)));
}

TEST_CASE("a large add that is refused in its last turn leaves no rows") {
  StagingWorld w;
  w.begin(1, 1, numbered_jobs(40));
  w.turns(8);
  REQUIRE(w.bulk_rows() > 0);
  w.owner->admission().refuse_adds(Error{Code::kFull, "the disk is full"});
  w.finish_all();
  CHECK(w.results.at(1).error().code == Code::kFull);
  CHECK(w.bulk_rows() == 0);
}

TEST_CASE("the repair of a sound store does not count an incomplete add as lost") {
  StagingWorld w;
  w.begin(1, 1, numbered_jobs(40));
  w.turns(8);
  REQUIRE(w.bulk_rows() > 0);
  CHECK(mend_copy(w.store, true)->lost == 0);
  w.reopen();
  CHECK(w.bulk_rows() + w.rows(keys::Space::kQuarantine) == 0);
}

TEST_CASE("a large add is stored even if other adds use up its numbers") {
  StagingWorld w;
  w.begin(1, 1, numbered_jobs(40));
  w.turns(8);
  NewJob other = spec();
  other.level = GENERATE(Level::kDisk, Level::kMemory);
  for (std::uint64_t i = 0; i < 600; ++i) w.begin(2 + i, 2, {other});
  w.finish_all();
  w.reopen();
  CHECK(w.find({.limit = 1000})->size() == (other.level == Level::kDisk ? 640 : 40));
  CHECK(w.rows(keys::Space::kPayload) == 40);
  for (const JobId& id : w.results.at(1)->ids) CHECK(w.info(id));
}

TEST_CASE("a large payload waits for the store after each piece") {
  StagingWorld w;
  NewJob job = spec();
  job.payload = Bytes(5 * kPieceBytes + 1, 'x');
  w.begin(1, 1, {job});
  w.turns(20);  // No read ends, so the store seems to be busy.
  CHECK(w.rows(keys::Space::kPayload) == 1);
  w.finish_all();
  CHECK(w.rows(keys::Space::kPayload) == 6);
  CHECK(w.stored() == 1);
}

TEST_CASE("the root of a staged workflow runs after all its parts") {
  StagingWorld w;
  Workflow workflow{.job = {.topic = "root"}};
  workflow.parts.resize(300, {.job = {.topic = "part"}});
  workflow.parts[7].on_error = JobSpec{.topic = "never"};
  workflow.parts[9].parts.resize(3, {.job = {.topic = "part"}});
  Bytes items;
  REQUIRE(append_workflow(items, workflow, WorkflowOrigin::kAdded));
  w.begin(1, 1, read_items(items, 1)->jobs);
  w.finish_all();
  if (GENERATE(false, true)) w.reopen();
  TestConsumer& worker = *w.consumers.emplace_back(
      std::make_unique<TestConsumer>(node_id(2), 1000, 1, Marks{400, 399}));
  // A parent needs a worker that knows workflows.
  w.owner->consumers().set_consumers(w.now, worker.node, worker.life, {{worker.number, "*", 1}},
                                     {"worker", {}, 1, kProtocolLevel});
  w.advance(std::chrono::seconds{1});
  for (; !worker.held.empty(); w.advance(std::chrono::seconds{1})) {
    while (!worker.held.empty()) w.finish(worker);
  }
  REQUIRE(worker.history.size() == 304);
  CHECK(worker.history.back().id == w.results.at(1)->ids.front());
}

TEST_CASE("a staged result is stored with its job, or leaves no rows") {
  StagingWorld w;
  const JobId id = w.add(spec());
  TestConsumer& worker = w.consumer(2);
  const Bytes expected = Bytes(3 * kPieceBytes, 'x') + "end";
  Bytes result;
  wire::Writer(result).text(expected);
  wire::JobDone done;
  done.token = worker.job().item.token;
  done.job_number = worker.job().item.job_number;
  done.result = result;
  REQUIRE(w.owner->result_stager().take(w.now, worker.node, done, result));
  w.turn();
  REQUIRE(w.rows(keys::Space::kResult) == 1);
  SECTION("the job succeeds") {
    w.finish_all();
    w.reopen();
    CHECK((w.info(id).value_or(JobInfo{}).result == Value(expected)));
  }
  SECTION("the owner crashes") {
    w.reopen();
    CHECK(w.rows(keys::Space::kResult) == 0);
  }
  SECTION("the run ends in another way") {
    w.finish(worker, 0, JobEnd::Kind::kGiveUp);
    w.finish_all();
    CHECK(w.state(id) == JobState::kGivenUp);
    CHECK(w.rows(keys::Space::kResult) == 0);
  }
}

}  // namespace
}  // namespace headrace::job
