// What an owner does with the failure hooks and the backoff that a task declares.
#include "core/value/value_codec.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

TaskTable task_of_work(const ParamSet& options) {
  TaskTable tasks;
  REQUIRE(tasks.read({{"topic", "work"}, {"options", options}}));
  return tasks;
}

void declare_hooks(OwnerWorld& w, const std::string& hooks, std::vector<QueueSpec> queues = {}) {
  const std::set<std::string> none;
  w.owner->set_queues(w.now, std::make_shared<QueueTable>(std::move(queues), none, none,
                                                          task_of_work({{"on_failure", hooks}})));
  w.settle();
}

std::vector<JobInfo> jobs_at(OwnerWorld& w, const std::string& topic) {
  JobFilter filter;
  filter.topic = topic;
  filter.limit = 1'000;
  return w.find(filter, SIZE_MAX, JobQuery::Detail::kBrief).value();
}

}  // namespace

TEST_CASE("Only a permanent failure adds a job for each hook, even if the owner refuses adds") {
  OwnerWorld w;
  declare_hooks(w, "alert,refund");
  auto& consumer = w.consumer(2, "work");
  w.add(spec());
  w.finish(consumer);
  auto job = spec();
  job.level = GENERATE(Level::kDisk, Level::kMemory);
  job.extras.edit().tags = {std::string(kOwnOptionsTag)};
  job.extras.edit().correlation_id = "request-7";
  const auto id = w.add(job);
  w.finish(consumer, 0, JobEnd::Kind::kFail, "first", Millis{0});
  w.advance(Millis{10});
  CHECK(jobs_at(w, "alert").empty());

  w.owner->admission().refuse_adds(Error{Code::kFull, "the disk is full"});
  w.finish(consumer, 0, GENERATE(JobEnd::Kind::kGiveUp, JobEnd::Kind::kCancel), "second");
  w.reopen();
  for (const char* hook : {"alert", "refund"}) {
    const auto jobs = jobs_at(w, hook);
    REQUIRE(jobs.size() == 1);
    const auto info = w.info(jobs.front().id).value();
    CHECK(info.state == JobState::kQueued);
    CHECK(info.correlation_id == "request-7");
    CHECK(info.params->get<std::string>("id") == id.hex());
    CHECK(info.params->get<std::string>("error") == "second");
  }
}

TEST_CASE("A job that expires while jobs are dispatched adds its hook's job to the same queue") {
  OwnerWorld w;
  QueueSpec queue{std::string(kDefaultQueue)};
  REQUIRE(read_options(queue, {{"type", GENERATE("unordered", "ordered", "round_robin")}}));
  declare_hooks(w, "alert", {queue});
  auto& consumer = w.consumer(2, "*", {1, 0});
  auto expiring = spec();
  expiring.extras.edit().expires_in = Millis{100};
  w.add_many({spec(), expiring, expiring, expiring});
  w.now.wall += Millis{200};  // No timer fires, so the dispatch finds the expired jobs.
  for (int i = 0; i < 4; ++i) {
    REQUIRE(consumer.held.size() == 1);
    CHECK(consumer.job().item.topic == (i == 0 ? "work" : "alert"));
    w.finish(consumer);
  }
  CHECK(w.stored(JobState::kExpired) == 3);
  CHECK(w.owner->counts().unfinished == 0);
}

TEST_CASE("No crash between the commits of a turn separates a failure from its hook's job") {
  constexpr std::size_t kFailures = 200;
  const std::string traceback(wire::kTracebackBytes, 't');
  for (std::size_t written = 0, commits = 1; written <= commits; ++written) {
    OwnerWorld w;
    declare_hooks(w, "alert");
    auto& consumer = w.consumer(2, "work", {kFailures, 1});
    w.add_many(std::vector(kFailures, spec()));
    for (const auto& held : consumer.held) {
      wire::JobDone done;
      done.token = held.item.token;
      done.job_number = held.item.job_number;
      done.end = static_cast<std::uint8_t>(JobEnd::Kind::kGiveUp);
      done.traceback = traceback;
      w.owner->completions().on_done(w.now, consumer.node, done);
    }
    w.owner->end_turn(w.now);
    const auto output = w.now.end();
    commits = output.commits.size();
    REQUIRE(commits > 1);
    for (std::size_t i = 0; i < written; ++i) REQUIRE(w.store.write(output.commits[i].batch, true));
    w.reopen();
    const auto failed = w.stored(JobState::kGivenUp);
    CHECK(jobs_at(w, "alert").size() == failed);
    CHECK((failed == kFailures) == (written == commits));
  }
}

TEST_CASE("A hook with an invalid topic is refused") {
  TaskTable tasks;
  const ParamSet options{{"on_failure", GENERATE("alert,a.*", "$sys.alert")}};
  CHECK_FALSE(tasks.read({{"topic", "work"}, {"options", options}}));
  CHECK(tasks.find("work", {})->on_failure.empty());
}

TEST_CASE("Each option of a task's backoff replaces the option of the queue") {
  const auto seconds_after = [](unsigned failed, const ParamSet& options) {
    return retry_delay(task_of_work(options).backoff_of("work", {}), failed, 0.5).count() / 1000;
  };
  CHECK(seconds_after(3, {{"backoff", 30}}) == 120);
  CHECK(seconds_after(9, {{"backoff", 30}}) == 600);
  CHECK(seconds_after(9, {{"backoff", 0}}) == 0);
  CHECK(seconds_after(2, {{"max_backoff", 5}}) == 2);
  CHECK(seconds_after(9, {{"max_backoff", 5}}) == 5);
  CHECK(seconds_after(1, {{"max_backoff", 0}}) == 0);
  CHECK(seconds_after(9, {{"backoff", "1h"}, {"max_backoff", "1d"}}) == 86'400);
}

}  // namespace headrace::job
