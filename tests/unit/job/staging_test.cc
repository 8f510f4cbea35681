// Large adds and results take several turns, and still happen completely or not at all.
#include "core/call/event_row.h"
#include "core/call/workflow/item.h"
#include "core/job_store/mend.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

class PacedSnapshot final : public Snapshot {
 public:
  PacedSnapshot(Store& store, bool is_behind)
      : rows_(store.snapshot().value()), is_behind_(is_behind) {}

  Result<std::optional<Bytes>> get(BytesView key) const override { return rows_->get(key); }
  std::unique_ptr<Cursor> cursor() const override { return rows_->cursor(); }
  bool is_behind() const override { return is_behind_; }

 private:
  std::unique_ptr<Snapshot> rows_;
  bool is_behind_;
};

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
  void return_large(const TestConsumer& worker, const Bytes& text) {
    Bytes result;
    wire::Writer(result).text(text);
    wire::JobDone message;
    message.token = worker.job().item.token;
    message.job_number = worker.job().item.job_number;
    message.result = result;
    REQUIRE(owner->result_stager().take(now, worker.node, message, result));
  }
  // One turn, after which the store has written all slices.
  void write_once(bool is_behind = false) {
    turn();
    const PacedSnapshot snapshot(store, is_behind);
    for (auto& read : std::exchange(log().reads, {})) read(snapshot)(now);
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

TEST_CASE("a large payload pauses while the store is behind, but for at most 3 s") {
  StagingWorld w;
  w.begin(1, 1, {{.topic = "work", .payload = Bytes(3 * kPieceBytes, 'x')}});
  const auto write_for = [&](int tenths, bool is_behind) {
    for (; tenths > 0; --tenths, w.now.mono += Millis{100}) w.write_once(is_behind);
  };
  write_for(20, true);
  CHECK(w.rows(keys::Space::kPayload) == 1);
  SECTION("the store catches up") { write_for(5, false); }
  SECTION("the store stays behind") { write_for(15, true); }
  CHECK(w.stored() == 1);
}

TEST_CASE("large results and large adds take turns") {
  StagingWorld w;
  w.add(spec());
  w.return_large(w.consumer(2), Bytes(6 * kPieceBytes, 'x'));
  w.begin(1, 1, {{.topic = "work", .payload = Bytes(6 * kPieceBytes, 'x')}});
  for (int i = 0; i < 6; ++i) w.write_once();
  CHECK(w.rows(keys::Space::kPayload) == 3);
  CHECK(w.rows(keys::Space::kResult) == 3);
}

TEST_CASE("a large add succeeds if the queue of its task is removed meanwhile") {
  StagingWorld w;
  TaskTable tasks;
  REQUIRE(tasks.read({{"topic", "work"}, {"options", ParamSet{{"queue", "bulk"}}}}));
  const std::set<std::string> none;
  w.owner->set_queues(
      w.now, std::make_shared<QueueTable>(std::vector{QueueSpec{"bulk"}}, none, none, tasks));
  w.begin(1, 1, numbered_jobs(40));
  w.turns(GENERATE(1U, 8U));
  w.owner->set_queues(w.now, std::make_shared<QueueTable>());
  w.finish_all();
  REQUIRE(w.results.at(1));
  CHECK(w.info(w.results.at(1)->ids.back())->queue == kDefaultQueue);
}

TEST_CASE("the stop of an earlier workflow with the same ID spares a staged workflow") {
  StagingWorld w;
  const JobId root = JobId::from_halves(99, 1);
  Workflow workflow{.job = {.topic = "root"}};
  workflow.job.id = root;
  workflow.parts.resize(40, {.job = {.topic = "part"}});
  Bytes items;
  REQUIRE(append_workflow(items, workflow, WorkflowOrigin::kAdded));
  w.begin(1, 1, read_items(items, 1)->jobs);
  w.turns(8);
  FactTable& facts = w.owner->workflows().facts();
  facts.request_stop(w.now, {.key = {root, FactKind::kStopped}});
  w.finish_all();
  w.reopen();
  const TestConsumer& worker = w.consumer(2, "part", {100, 1});
  w.advance(std::chrono::seconds{5});
  CHECK(worker.held.size() == 40);
  CHECK(w.state(root) == JobState::kDelayed);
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
  TestConsumer& worker = w.consumer(2, "*", {400, 399});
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
  w.return_large(worker, expected);
  w.turn();
  REQUIRE(w.rows(keys::Space::kResult) == 1);
  SECTION("the job succeeds") {
    w.finish_all();
    w.reopen();
    CHECK((w.info(id).value_or(JobInfo{}).result == Value(expected)));
  }
  SECTION("the worker is lost") {
    worker.deaf = true;
    GENERATE(false, true) ? w.owner->forget(w.now, worker.node)
                          : w.owner->consumers().on_restarted(w.now, worker.node, worker.life + 1);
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
