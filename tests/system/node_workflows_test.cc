// Workflows with real nodes. The numbers in parentheses are public reports about other systems.
#include <atomic>

#include "core/control/bulk_change.h"
#include "headrace/client.h"
#include "headrace/limits/workflows.h"
#include "nodes/control/fan_out.h"
#include "tests/system/node_support.h"

namespace headrace::test {
namespace {

Workflow leaf(int n, const std::string& topic = "part") { return {spec(topic, {{"n", n}})}; }

Workflow fan_in(int parts, const std::string& topic = "merge") {
  Workflow workflow{spec(topic)};
  for (int n = 0; n < parts; ++n) workflow.parts.push_back(leaf(n));
  return workflow;
}

Value first_numbers(int count) {
  Value::Array numbers;
  for (int n = 0; n < count; ++n) numbers.emplace_back(n);
  return numbers;
}

// Returns the list of the parts' results, with the state in place of each unsuccessful part.
JobOutcome merge_parts(RunningJob& job) {
  auto parts = job.parts();
  if (!parts) return JobOutcome::fail(parts.error().message);
  Value::Array results;
  for (JobPart& part : *parts)
    results.push_back(part.state == JobState::kSucceeded ? std::move(part.result)
                                                         : Value(to_string(part.state)));
  return JobOutcome::ok(std::move(results));
}

// Runs `part` and `merge` jobs, and counts the runs. A part fails while its number is `broken`.
struct Farm {
  explicit Farm(Node& node, unsigned failures = 0)
      : failed_attempts(failures),
        parts(must(node.consume("part", [this](RunningJob& job) { return run_part(job); },
                                {.parallel = 2}))),
        merges(must(node.consume("merge", [this](RunningJob& job) {
          ++merge_runs;
          return merge_parts(job);
        }))) {}

  JobOutcome run_part(RunningJob& job) {
    ++part_runs;
    const int n = *job.params().get<int>("n");
    if (job.attempt() <= failed_attempts) return JobOutcome::fail("once more", Millis{1});
    return n == broken ? JobOutcome::give_up("no paper") : JobOutcome::ok(n);
  }

  std::atomic<int> part_runs{0}, merge_runs{0}, broken{-1};
  unsigned failed_attempts;  // Of each part.
  Consumer parts, merges;
};

std::vector<JobInfo> jobs_of(Node& node, const JobId& root, const std::string& topic = "") {
  return must(node.jobs().find(
      {.topic = topic, .limit = 1'000, .tag = workflow_tag(root), .everywhere = true}));
}

JobHandle retry_job(Node& node, const JobId& id) {
  return must(node.jobs().handle(must(node.jobs().retry(id))));
}

Node open_second_owner(const TemporaryDirectory& data, const Node& seed) {
  auto node = must(Node::open({.name = "second", .data = data.path(), .join = {seed.endpoint()}}));
  must(node.wait_ready(kLong));
  return node;
}

}  // namespace

TEST_CASE("A parent starts once, after parts that needed several attempts (Celery 1401, 2324)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const auto root = must(node.jobs().add_workflow(fan_in(20)));
  const JobInfo waiting = must(root.info());
  CHECK(waiting.state == JobState::kDelayed);
  CHECK_FALSE(waiting.not_before);
  CHECK(waiting.why == "it waits for 20 of 20 parts");
  CHECK(waiting.workflow == root.id());
  CHECK(jobs_of(node, root.id(), "part").at(3).parent == root.id());

  auto worker = open_worker(node);
  const Farm farm(worker, 2);
  CHECK(must(root.result(kLong)) == first_numbers(20));
  CHECK(farm.part_runs == 60);
  CHECK(farm.merge_runs == 1);
  CHECK(must(root.info()).parts->succeeded == 20);
  CHECK(node.jobs().retry(root.id()).error().code == Code::kInvalid);
}

TEST_CASE("Zero parts and one part give lists, also when nested (Celery 4333, 4055, 3885)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const Farm farm(node);
  CHECK(must(must(node.jobs().add_workflow(fan_in(0))).result(kLong)) == first_numbers(0));
  const auto nested = must(node.jobs().add_workflow({spec("merge"), {fan_in(0), fan_in(1)}}));
  CHECK(must(nested.result(kLong)) == Value(Value::Array{first_numbers(0), first_numbers(1)}));
}

TEST_CASE("Results keep their order when a part returns a workflow (Celery 4150, 10191)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  std::atomic<int> splits{0};
  const auto split = must(node.consume("split", [&](RunningJob& job) {
    ++splits;
    return JobOutcome::continue_with(fan_in(*job.params().get<int>("n")));
  }));
  Farm farm(node);
  const auto root = must(node.jobs().add_workflow({spec("merge"), {leaf(3, "split"), leaf(7)}}));
  CHECK(must(root.result(kLong)) == Value(Value::Array{first_numbers(3), Value(7)}));
  CHECK(jobs_of(node, root.id()).size() == 7);

  // A plain job becomes a root, and its retry repeats only the part that has failed.
  farm.broken = 1;
  const auto plain = must(node.jobs().add(leaf(2, "split").job));
  CHECK_THAT(plain.result(kLong).error().message, Catch::Contains("no paper"));
  farm.broken = -1;
  farm.part_runs = 0;
  CHECK(must(retry_job(node, plain.id()).result(kLong)) == first_numbers(2));
  CHECK(splits == 2);
  CHECK(farm.part_runs == 1);
}

TEST_CASE(
    "The error of a long chain names its first cause, and a retry finishes the chain "
    "(Celery 3571, 5000)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  Farm farm(node);
  const auto step = must(node.consume("step", [](RunningJob& job) {
    const auto parts = job.parts();
    return parts ? JobOutcome::ok(*parts->front().result.as_int() + 1) : JobOutcome::fail("unread");
  }));
  Workflow chain = leaf(0);
  for (int level = 1; level <= 50; ++level) {
    Workflow next{spec("step")};
    next.parts.push_back(std::move(chain));
    next.parts.push_back(leaf(level));
    chain = std::move(next);
  }
  farm.broken = 0;
  const auto root = must(node.jobs().add_workflow(std::move(chain)));
  const JobInfo failed = must(root.wait(kLong));
  CHECK(failed.state == JobState::kError);
  CHECK_THAT(failed.error, Catch::StartsWith("1 of its 2 parts did not succeed") &&
                               Catch::EndsWith("ended GIVEN_UP: no paper"));
  farm.broken = -1;
  CHECK(must(retry_job(node, root.id()).result(kLong)) == Value(50));
  CHECK(farm.part_runs == 52);
}

TEST_CASE(
    "A parent gets every result after its parts have left the history, and a repeated add "
    "runs nothing (Celery 5237, Oban 722, BullMQ 1752, 1099)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  must(node.queues().set("brief", {{"topics", "part"}, {"keep_count", 1}}));
  must(node.queues().set("merges", {{"topics", "merge"}}));
  must(node.queues().suspend("merges"));
  Workflow workflow = fan_in(30);
  if (GENERATE(true, false)) {
    workflow.job.id = JobId::from_halves(5, 6);
  } else {
    workflow.job.unique = "only";
  }
  const auto root = must(node.jobs().add_workflow(workflow));
  {
    const Farm farm(node);
    REQUIRE(eventually([&] { return must(root.info()).state == JobState::kQueued; }));
  }
  must(node.jobs().remove_all({.topic = "part"}));
  must(node.close());

  node = open_owner(data);
  const Farm farm(node);
  const auto again = must(node.jobs().add_workflow(workflow));
  CHECK(again.id() == root.id());
  must(node.queues().resume("merges"));
  CHECK(must(again.result(kLong)) == first_numbers(30));
  CHECK(farm.part_runs == 0);
}

TEST_CASE("Each unsuccessful end of a part finishes the parent (BullMQ 800, 3122, 3362)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  must(node.queues().set("purged", {{"topics", "purged"}}));
  Workflow workflow{spec("merge"),
                    {leaf(0), leaf(1, "stopped"), leaf(2, "removed"), leaf(3, "late"),
                     leaf(4, "purged"), leaf(5)}};
  workflow.parts[3].job.expires_in = Millis{1};
  workflow.on_failure = GENERATE(OnFailure::kFail, OnFailure::kRun);
  Farm farm(node);
  farm.broken = 0;
  const auto root = must(node.jobs().add_workflow(workflow));
  must(node.jobs().stop_all({.topic = "stopped"}));
  must(node.jobs().remove_all({.topic = "removed"}));
  must(node.queues().purge("purged"));
  const JobInfo info = must(root.wait(kLong));
  CHECK(info.parts->unsuccessful == 5);
  if (workflow.on_failure == OnFailure::kRun) {
    CHECK(info.result ==
          Value(Value::Array{"GIVEN_UP", "STOPPED", "DROPPED", "EXPIRED", "DROPPED", 5}));
  } else {
    CHECK(info.state == JobState::kError);
    CHECK(farm.merge_runs == 0);
  }
}

TEST_CASE("A part can be retried before and after its parent fails (BullMQ 1333)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  Farm farm(node);
  farm.broken = 0;
  const auto root = must(node.jobs().add_workflow({spec("merge"), {leaf(0), leaf(1, "slow")}}));
  REQUIRE(eventually([&] { return must(root.info()).parts->unsuccessful == 1; }));
  const auto outcomes = must(must(node.jobs().part_reader(root.id())).all());
  REQUIRE(outcomes.size() == 1);
  CHECK(outcomes[0].error == "no paper");
  const auto serve_slow = [&] {
    return must(node.consume("slow", [](RunningJob&) { return JobOutcome::ok(1); }));
  };

  SECTION("Before") {
    farm.broken = -1;
    must(node.jobs().retry(outcomes[0].id));
    const auto slow = serve_slow();
    CHECK(must(root.result(kLong)) == first_numbers(2));
  }
  SECTION("After") {
    const auto slow = serve_slow();
    REQUIRE(must(root.wait(kLong)).state == JobState::kError);
    farm.broken = -1;
    must(retry_job(node, outcomes[0].id).result(kLong));
    CHECK(must(retry_job(node, root.id()).result(kLong)) == first_numbers(2));
  }
  CHECK(farm.part_runs == 2);
}

TEST_CASE("The options of a queue apply to parts and parents (BullMQ 1148, 3319)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  must(node.queues().set(
      "small",
      {{"topics", "small.>"}, {"max_length", 3}, {"max_attempts", 2}, {"backoff", "1ms"}}));
  const auto with_parts = [](int count) {
    Workflow workflow{spec("small.merge")};
    for (int n = 0; n < count; ++n) workflow.parts.push_back(leaf(n, "small.part"));
    return workflow;
  };
  CHECK(node.jobs().add_workflow(with_parts(4)).error().code == Code::kInvalid);
  CHECK(must(node.jobs().count({})).count == 0);
  const auto root = must(node.jobs().add_workflow(with_parts(3)));
  CHECK(node.jobs().add_workflow(with_parts(3)).error().code == Code::kFull);
  const auto consumer = must(node.consume("small.>", [](RunningJob& job) {
    return job.topic() == "small.part" && job.attempt() == 2 ? JobOutcome::ok()
                                                             : JobOutcome::fail("no");
  }));
  const JobInfo info = must(root.wait(kLong));
  CHECK(info.state == JobState::kGivenUp);
  CHECK(info.attempt == 2);
}

TEST_CASE("A workflow that is stopped halfway can be retried (Argo 12156)") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const Farm farm(node);
  Workflow workflow{spec("merge"), {fan_in(3), fan_in(2)}};
  workflow.parts[1].parts[1].job.topic = "slow";
  workflow.parts[1].on_failure = OnFailure::kRun;
  const auto root = must(node.jobs().add_workflow(workflow));
  REQUIRE(
      eventually([&] { return must(root.info()).parts->succeeded == 1 && farm.part_runs == 4; }));
  REQUIRE(eventually(
      [&] { return must(node.jobs().count({.state = JobState::kSucceeded})).count == 5; }));
  CHECK(must(node.jobs().stop(root.id())));
  CHECK(must(node.jobs().count({.state = JobState::kStopped, .tag = workflow_tag(root.id())}))
            .count == 3);
  CHECK(farm.merge_runs == 1);

  const auto slow = must(node.consume("slow", [](RunningJob&) { return JobOutcome::ok(1); }));
  const auto copy = retry_job(node, root.id());
  CHECK(must(copy.result(kLong)) == Value(Value::Array{first_numbers(3), first_numbers(2)}));
  CHECK(must(copy.info()).workflow == root.id());
  CHECK(farm.part_runs == 4);
}

TEST_CASE("A stop by filter reaches a workflow that its job returns during the stop") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  std::atomic<bool> listed{false};
  const auto split = must(node.consume("split", [&](RunningJob&) {
    return eventually([&] { return listed.load(); }) ? JobOutcome::continue_with(fan_in(2))
                                                     : JobOutcome::give_up("never listed");
  }));
  const auto root = must(node.jobs().add(spec("split")));
  REQUIRE(eventually([&] { return must(root.info()).state == JobState::kActive; }));
  const auto let_job_return = [&](const JobInfo&) {
    listed = true;
    REQUIRE(eventually([&] { return must(root.info()).parts.has_value(); }));
    return std::optional(control::How::kStop);
  };
  control::FanOut nodes(runtime::target_of(node), kLong);
  must(control::change_all(nodes, {.state = JobState::kActive}, let_job_return,
                           control::Scope::kWorkflows));
  CHECK(must(node.jobs().count({.state = JobState::kStopped})).count == 4);
}

TEST_CASE("Repeating a stop that was interrupted after the root stops the rest of the workflow") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const auto root = must(node.jobs().add_workflow(fan_in(3)));
  const control::Line ask{runtime::target_of(node), kLong};
  const call::ChangeJobs stop_root{node.id(), control::How::kStop, {must(root.info()).number}};
  CHECK(must(ask(stop_root)).stored_stops == std::vector{root.id()});
  REQUIRE(must(node.jobs().count({.state = JobState::kQueued})).count == 3);

  SECTION("By ID") { CHECK(must(node.jobs().stop(root.id()))); }
  SECTION("By filter") { CHECK(must(node.jobs().stop_all({.topic = "merge"})).count == 0); }
  SECTION("By a removal of waiting jobs") {
    CHECK(must(node.jobs().remove_all({.state = JobState::kDelayed})).count == 0);
  }
  CHECK(must(node.jobs().count({.state = JobState::kStopped})).count == 4);
}

TEST_CASE("An error handler runs once if its job does not succeed, and otherwise leaves no trace") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  Farm farm(node);
  Slot<std::vector<JobPart>> seen;
  const auto handler = must(node.consume("sorry", [&](RunningJob& job) {
    const auto parts = job.parts();
    if (!parts) return JobOutcome::fail(parts.error().message);
    seen.change([&](auto& all) { all.push_back(parts->front()); });
    return JobOutcome::ok();
  }));
  Workflow workflow = fan_in(2);
  workflow.on_error = spec("sorry");
  must(must(node.jobs().add_workflow(workflow)).result(kLong));
  CHECK(eventually([&] { return must(node.jobs().count({.topic = "sorry"})).count == 0; }));

  farm.broken = 1;
  const auto failed = must(node.jobs().add_workflow(workflow));
  REQUIRE(seen.wait([](const auto& all) { return all.size() == 1; }));
  CHECK(seen.get()[0].id == failed.id());
  CHECK(must(retry_job(node, failed.id()).wait(kLong)).state == JobState::kError);

  workflow.parts.push_back(leaf(2, "never"));
  must(node.jobs().stop(must(node.jobs().add_workflow(workflow)).id()));
  REQUIRE(seen.wait([](const auto& all) { return all.size() == 2; }));
  CHECK(seen.get()[1].state == JobState::kStopped);
  CHECK(must(node.jobs().count({.topic = "sorry"})).count == 2);
}

TEST_CASE("A client adds parts whose results need several pages (Hatchet 4288)") {
  constexpr int kParts = 1'200;  // A long Python test has 100,000.
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const auto result_of = [](int n) {
    return std::string(n == 5 ? 3 << 20 : 1'024, static_cast<char>('a' + n % 26));
  };
  const auto parts = must(node.consume("part", [&](RunningJob& job) {
    return JobOutcome::ok(result_of(*job.params().get<int>("n")));
  }));
  auto worker = open_worker(node);
  const auto merge = must(worker.consume("merge", [&](RunningJob& job) {
    int right = 0, pages = 0;
    for (std::optional<std::size_t> from = 0; from; ++pages) {
      const auto page = job.part_reader().page(*from, kTransfer);
      if (!page) return JobOutcome::cancel(page.error().message);
      for (const JobPart& part : page->parts)
        right += part.result == Value(result_of(right)) ? 1 : 0;
      from = page->next;
    }
    return JobOutcome::ok(Value::Array{right, pages});
  }));
  auto client = must(Client::connect({.endpoint = node.endpoint()}));
  const auto root = must(client.add_workflow(fan_in(kParts), kTransfer));
  CHECK(must(must(node.jobs().handle(root.id)).result(kTransfer)) ==
        Value(Value::Array{kParts, 3}));
}

TEST_CASE("A job that returns a workflow after a failed attempt does not block its own key") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const Farm farm(node);
  const auto split = must(node.consume("split", [](RunningJob& job) {
    if (job.attempt() == 1) return JobOutcome::fail("once more", Millis{1});
    Workflow workflow = fan_in(2);
    workflow.job.key = workflow.parts[0].job.key = workflow.parts[1].job.key = "k";
    return JobOutcome::continue_with(std::move(workflow));
  }));
  JobSpec job = spec("split");
  job.key = "k";
  CHECK(must(must(node.jobs().add(job)).result(kLong)) == first_numbers(2));
}

TEST_CASE("A handler with one slot can wait for a workflow that needs this slot") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const auto consumer =
      must(node.consume("part",
                        [&](RunningJob& job) {
                          if (job.topic() == "part")
                            return JobOutcome::ok(*job.params().get<int>("n"));
                          if (job.topic() == "merge") return merge_parts(job);
                          const auto result = node.jobs().add_workflow(fan_in(3)).and_then(
                              [](const JobHandle& root) { return root.result(kLong); });
                          return result ? JobOutcome::ok(*result)
                                        : JobOutcome::cancel(result.error().message);
                        },
                        {.more_topics = {"merge", "waiter"}}));
  CHECK(must(must(node.jobs().add(spec("waiter"))).result(kLong)) == first_numbers(3));
}

TEST_CASE("Outcomes follow a parent whose queue moves there and back, and whose owner retires") {
  const TemporaryDirectory first_data, second_data;
  auto first = open_owner(first_data);
  auto second = open_second_owner(second_data, first);
  must(first.queues().set("merges", {{"topics", "merge"}, {"scope", "cluster"}}));
  Workflow workflow = fan_in(10);
  workflow.parts[9].job.topic = "slow";
  const Farm farm(second);
  const auto root = must(first.jobs().add_workflow(workflow));
  const auto has_nine_outcomes_at = [&](const Node& owner) {
    const auto info = second.jobs().get(root.id());
    return info && info->owner == owner.id() && info->parts->succeeded == 9;
  };
  REQUIRE(eventually([&] { return has_nine_outcomes_at(first); }));
  must(first.queues().move("merges", "second", false, kLong));
  REQUIRE(eventually([&] { return has_nine_outcomes_at(second); }));
  must(first.queues().move("merges", "owner", false, kLong));
  must(first.hand_over({.retire = true}));
  must(first.close());

  const auto slow = must(second.consume("slow", [](RunningJob&) { return JobOutcome::ok(9); }));
  CHECK(must(must(second.jobs().handle(root.id())).result(kLong)) == first_numbers(10));
  CHECK(farm.part_runs == 9);
}

TEST_CASE("A workflow whose parts and parents have different owners can fail and be retried") {
  const TemporaryDirectory first_data, second_data;
  auto first = open_owner(first_data);
  auto second = open_second_owner(second_data, first);
  must(second.queues().set("parts", {{"topics", "part"}, {"scope", "cluster"}}));
  REQUIRE(eventually([&] { return first.queues().show("parts").has_value(); }));
  Farm farm(first);
  farm.broken = 1;
  const auto root = must(first.jobs().add_workflow({spec("merge"), {fan_in(3), fan_in(1)}}));
  REQUIRE(must(root.wait(kLong)).state == JobState::kError);
  CHECK(jobs_of(first, root.id(), "part").front().owner == second.id());
  farm.broken = -1;
  CHECK(must(retry_job(first, root.id()).result(kLong)) ==
        Value(Value::Array{first_numbers(3), first_numbers(1)}));
  CHECK(farm.part_runs == 5);
}

TEST_CASE("A transaction and a handler store a workflow with their other items") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const Farm farm(node);
  const auto adder = must(node.consume("adder", [](RunningJob& job) {
    const auto root = job.add_workflow(fan_in(2));
    return root ? JobOutcome::ok(root->hex()) : JobOutcome::cancel(root.error().message);
  }));
  auto transaction = must(node.transaction());
  const std::vector ids{must(transaction.add_workflow(fan_in(3))),
                        must(transaction.add(spec("adder")))};
  CHECK(must(transaction.commit()).jobs == ids);
  const auto result_of = [&](const JobId& id) {
    return must(must(node.jobs().handle(id)).result(kLong));
  };
  CHECK(result_of(ids[0]) == first_numbers(3));
  CHECK(result_of(*JobId::parse(*result_of(ids[1]).as<std::string>())) == first_numbers(2));
}

TEST_CASE("An invalid workflow is refused whole, with its cause") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const auto refusal = [&](Workflow workflow) {
    return node.jobs().add_workflow(std::move(workflow)).error().message;
  };
  const auto with_part = [](const std::function<void(JobSpec&)>& change) {
    Workflow workflow = fan_in(2);
    change(workflow.parts[1].job);
    return workflow;
  };
  CHECK_THAT(refusal(with_part([](JobSpec& job) { job.unique = "u"; })),
             Catch::Contains("`unique`"));
  CHECK_THAT(refusal(with_part([](JobSpec& job) { job.level = Level::kMemory; })),
             Catch::Contains("memory"));
  CHECK_THAT(refusal(with_part([](JobSpec& job) { job.queue = "nowhere"; })),
             Catch::Contains("nowhere"));
  Workflow heavy = fan_in(3);
  for (Workflow& part : heavy.parts) part.job.payload = Bytes(11 << 20, 'x');
  CHECK_THAT(refusal(std::move(heavy)), Catch::Contains("32 MiB"));
  CHECK(must(node.jobs().count({})).count == 0);

  Workflow chain = leaf(0);
  const auto lengthen = [&] {
    Workflow next{spec("merge")};
    next.parts.push_back(std::move(chain));
    chain = std::move(next);
  };
  for (std::size_t level = 1; level < limits::kWorkflowLevels; ++level) lengthen();
  CHECK(node.jobs().add_workflow(chain));
  lengthen();
  CHECK_THAT(refusal(std::move(chain)), Catch::Contains("1000 levels"));
}

}  // namespace headrace::test
