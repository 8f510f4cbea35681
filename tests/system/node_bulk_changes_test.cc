// Changes that take several calls, with a real node. The tests interfere between these calls.
#include <atomic>
#include <thread>

#include "nodes/control/owners.h"
#include "tests/system/node_support.h"
#include "tests/unit/scripted_target.h"

namespace headrace::test {
namespace {

// Passes the calls of `jobs` to a node, on the caller's thread.
struct Interceptor {
  explicit Interceptor(Node& node)
      : target(std::make_shared<ScriptedTarget>(
            [this, real = runtime::target_of(node)](call::Any call, MonoTime,
                                                    const Then<Answer>& done) {
              auto answer = replace ? replace(call) : std::nullopt;
              if (!answer) answer = real->ask(call, real->deadline_for(kLong));
              if (edit && *answer) edit(call, **answer);
              done(std::move(*answer));
              return Result<void>{};
            })),
        jobs(target) {}

  // Lets the node carry out `count` more changes. Then the connection seems to be closed.
  void interrupt_after(int count) {
    replace = [count](call::Any& call) mutable -> std::optional<Result<Answer>> {
      if (!call::changes(call) || count-- > 0) return std::nullopt;
      return fail(Code::kClosed, "interrupted");
    };
  }

  std::function<std::optional<Result<Answer>>(call::Any&)> replace;
  std::function<void(const call::Any&, Answer&)> edit;
  std::shared_ptr<ScriptedTarget> target;
  JobControl jobs;
};

// A root at `top`, a parent at `middle`, and two jobs at `leaf`.
JobHandle add_three_levels(Node& node) {
  const Workflow middle{spec("middle"), {{spec("leaf")}, {spec("leaf")}}};
  return must(node.jobs().add_workflow({spec("top"), {middle}}));
}

std::uint64_t count_in_state(Node& node, JobState state) {
  return must(node.jobs().count({.state = state})).count;
}

// Runs the jobs at `leaf` until its end, and claims that it can kill them.
struct DeafWorker {
  explicit DeafWorker(Node& node)
      : consumer(must(node.consume("leaf", [this](RunningJob&) { return run(); },
                                   {.parallel = 2, .kills_work = true}))) {
    REQUIRE(eventually([&] { return running == 2; }));
  }
  ~DeafWorker() {
    released = true;
    eventually([&] { return running == 0; });
  }

  JobOutcome run() {
    ++running;
    eventually([&] { return released.load(); });
    --running;
    return JobOutcome::ok();
  }

  std::atomic<int> running{0};
  std::atomic<bool> released{false};
  Consumer consumer;
};

auto count_kills(Node& node) {
  return std::ranges::count_if(must(node.jobs().find({.state = JobState::kActive})),
                               [](const JobInfo& job) { return job.kill_at.has_value(); });
}

void add_offline_owner(const call::Any& call, Answer& answer) {
  if (std::holds_alternative<call::ConfirmStops>(call))
    answer = call::to_bytes(call::ConfirmStops::Reply{.offline = {NodeId::from_halves(1, 1)}});
  if (auto* view = std::get_if<QueueView>(&answer))
    view->owners.push_back({.id = NodeId::from_halves(1, 1), .name = "birch", .away = true});
}

// Jobs can move only in a cluster with several owners.
struct TwoOwners {
  TwoOwners() {
    const control::Line ask{runtime::target_of(node), kLong};
    REQUIRE(eventually([&] { return control::owner_named(ask, "birch").has_value(); }));
  }

  // The queue is called "shared", and its home is `node`.
  JobHandle add_to_cluster_queue(const std::string& topic) {
    must(node.queues().set("shared", {{"topics", topic}, {"scope", "cluster"}}));
    REQUIRE(eventually([&] { return other.queues().show("shared").has_value(); }));
    return must(node.jobs().add(spec(topic)));
  }
  void move_away(const JobHandle& job) {
    const NodeId to = must(job.info()).owner == node.id() ? other.id() : node.id();
    must(node.queues().move("shared", to.hex()));
  }

  const TemporaryDirectory data{}, other_data{};
  Node node = open_owner(data);
  Node other =
      must(Node::open({.name = "birch", .data = other_data.path(), .join = {node.endpoint()}}));
};

const StopOptions kKillLater{.kill_after = std::chrono::hours{1}};

}  // namespace

TEST_CASE("A kill by filter spares a workflow that was stopped before, and a kill by ID does not") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const bool nested = GENERATE(false, true);
  const auto root =
      nested ? add_three_levels(node)
             : must(node.jobs().add_workflow({spec("top"), {{spec("leaf")}, {spec("leaf")}}}));
  const DeafWorker worker(node);
  must(node.jobs().stop(root.id()));
  must(node.jobs().stop_all({.state = JobState::kQueued}, kKillLater, kLong));
  must(node.jobs().stop_all({.topic = "top"}, kKillLater, kLong));
  CHECK(count_kills(node) == 0);
  must(node.jobs().stop(root.id(), kKillLater, kLong));
  CHECK(count_kills(node) == 2);
}

TEST_CASE("An interrupted kill reaches all levels of the workflow, and can be repeated") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const auto root = add_three_levels(node);
  const DeafWorker worker(node);
  Interceptor caller(node);
  caller.interrupt_after(1);
  REQUIRE_FALSE(caller.jobs.stop_all({.topic = "top"}, kKillLater, kLong));
  CHECK(eventually([&] { return count_kills(node) == 2; }));
  SECTION("By filter") { must(node.jobs().stop_all({.topic = "top"}, kKillLater, kLong)); }
  SECTION("By ID") { must(node.jobs().stop(root.id(), kKillLater, kLong)); }
  CHECK(count_kills(node) == 2);
}

TEST_CASE("A stop by filter does not list the jobs that were stopped before") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const std::array jobs{add_three_levels(node), must(node.jobs().add(spec("plain")))};
  REQUIRE(must(node.jobs().stop_all({})).count == 5);
  Interceptor caller(node);
  std::size_t listed = 0;
  caller.edit = [&](const call::Any&, Answer& answer) {
    if (const auto* found = std::get_if<FoundJobs>(&answer)) listed += found->jobs.size();
  };
  must(caller.jobs.stop_all({}));
  CHECK(listed == 0);
}

TEST_CASE("An interrupted removal of a finished root can be repeated") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const auto root = add_three_levels(node);
  Interceptor caller(node);
  caller.interrupt_after(1);
  REQUIRE_FALSE(caller.jobs.stop(root.id()));
  const bool by_id = GENERATE(true, false);
  const auto remove = [&](JobControl jobs) {
    return by_id ? jobs.remove(root.id()).has_value()
                 : jobs.remove_all({.topic = "top"}).has_value();
  };
  caller.interrupt_after(1);
  REQUIRE_FALSE(remove(caller.jobs));
  CHECK(remove(node.jobs()));
  CHECK(must(node.jobs().count({})).count == 3);
  CHECK(count_in_state(node, JobState::kStopped) == 3);
}

TEST_CASE("A stop by filter lists the owners that have not confirmed") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const std::array roots{add_three_levels(node), add_three_levels(node)};
  Interceptor caller(node);
  caller.edit = add_offline_owner;
  const auto stopped = caller.jobs.stop_all({.topic = "top"});
  REQUIRE((stopped && stopped->away.size() == 1));
  CHECK((stopped->count == roots.size() && stopped->away.front().name == "birch"));
}

TEST_CASE("A removal keeps the root of a workflow that an offline owner may still run") {
  const TemporaryDirectory data;
  auto node = open_owner(data);
  const auto root = add_three_levels(node);
  must(node.jobs().stop(must(node.jobs().add(spec("top"))).id()));
  Interceptor caller(node);
  caller.interrupt_after(1);
  REQUIRE_FALSE(caller.jobs.stop(root.id()));
  caller.replace = {};
  caller.edit = add_offline_owner;
  const auto tally = must(caller.jobs.remove_all({.topic = "top"}));
  CHECK((tally.count == 1 && tally.refused == 1));
  CHECK_THAT(tally.why, Catch::Contains("birch is offline"));
  CHECK(root.info());
}

TEST_CASE_METHOD(TwoOwners, "An owner that goes offline after the search is away") {
  REQUIRE(other.jobs().add(spec("work")));
  REQUIRE(eventually([&] { return must(node.jobs().count({.everywhere = true})).count == 1; }));
  bool is_offline = false;
  Interceptor caller(node);
  caller.replace = [&](call::Any& call) -> std::optional<Result<Answer>> {
    const auto* find = std::get_if<call::FindJobs>(&call);
    if (std::holds_alternative<call::ChangeJobs>(call)) {
      is_offline = true;
    } else if (!is_offline || find == nullptr || find->query.owner != other.id()) {
      return std::nullopt;
    }
    return fail(Code::kUnreachable, "no way");
  };
  const auto tally =
      must(GENERATE(true, false) ? caller.jobs.stop_all({.everywhere = true}, kKillLater, kLong)
                                 : caller.jobs.change_all({.everywhere = true}, {.priority = 9}));
  CHECK(tally.away.size() == 1);
  CHECK(tally.refused == 0);
}

TEST_CASE_METHOD(TwoOwners,
                 "A change waits for a moving job, whatever the words of the refusal are") {
  const auto job = must(node.jobs().add(spec("work")));
  Interceptor caller(node);
  int refusals = 3;
  caller.replace = [&](call::Any& call) -> std::optional<Result<Answer>> {
    if (!std::holds_alternative<call::ChangeJobs>(call) || refusals-- <= 0) return std::nullopt;
    return Answer{ChangedJobs{.refused = 1, .why = {Code::kUnreachable, "on its way"}}};
  };
  const auto tally =
      must(caller.jobs.change_all({.everywhere = true}, {.priority = 9, .run_now = true}));
  CHECK((tally.count == 1 && tally.refused == 0));
  CHECK(must(job.info()).priority == 9);
}

TEST_CASE_METHOD(TwoOwners, "A change reaches a job that moves away from each of many searches") {
  const auto job = add_to_cluster_queue("work");
  Interceptor caller(node);
  int moves = GENERATE(1, 2, 7);
  caller.replace = [&](call::Any& call) -> std::optional<Result<Answer>> {
    const auto* find = std::get_if<call::FindJobs>(&call);
    const bool lists = find != nullptr && find->query.below > 1;
    if (lists && find->query.owner == must(job.info()).owner && moves-- > 0) move_away(job);
    return std::nullopt;
  };
  const auto tally = must(caller.jobs.change_all({.everywhere = true}, {.priority = 9}, kLong));
  CHECK((tally.count == 1 && tally.refused == 0 && moves <= 0));
  CHECK(must(job.info()).priority == 9);
}

TEST_CASE_METHOD(TwoOwners, "A change says that it may have missed jobs that never stop moving") {
  const auto job = add_to_cluster_queue("work");
  Interceptor caller(node);
  caller.replace = [&](call::Any& call) -> std::optional<Result<Answer>> {
    const auto* find = std::get_if<call::FindJobs>(&call);
    if (find != nullptr && find->query.owner == must(job.info()).owner) move_away(job);
    return std::nullopt;
  };
  const auto tally = caller.jobs.stop_all({.everywhere = true}, Millis{1});
  REQUIRE_FALSE(tally);
  CHECK_THAT(tally.error().message, Catch::Contains("may have missed"));
}

TEST_CASE_METHOD(TwoOwners, "A stop by filter starts no selected parent, wherever its parts are") {
  must(node.queues().set("here", {{"topics", "here.>"}, {"scope", "cluster"}}));
  must(other.queues().set("there", {{"topics", "there.>"}, {"scope", "cluster"}}));
  for (Node* one : {&node, &other})
    REQUIRE(eventually([&] { return one->queues().show("here") && one->queues().show("there"); }));
  // Either owner may be searched first. Without the root, no stop of the workflow is stored.
  const auto [upper, lower] = GENERATE(std::pair("here", "there"), std::pair("there", "here"));
  const bool selects_root = GENERATE(true, false), removes = GENERATE(true, false);
  const auto above = [](const std::string& topic, Workflow part) {
    return Workflow{.job = spec(topic), .parts = {std::move(part)}, .on_failure = OnFailure::kRun};
  };
  const std::string near = upper + std::string(".x"), far = lower + std::string(".x");
  const auto root = must(node.jobs().add_workflow(
      above(selects_root ? far : "unselected", above(near, above(far, above(near, {spec(far)}))))));
  REQUIRE(eventually([&] { return must(other.jobs().count({})).count >= 2; }));

  Interceptor caller(node);
  // A parent has ample time to be decided after each change.
  caller.edit = [](const call::Any& call, Answer&) {
    if (std::holds_alternative<call::ChangeJobs>(call)) std::this_thread::sleep_for(Millis{50});
  };
  caller.replace = [&](call::Any&) -> std::optional<Result<Answer>> {
    CHECK(must(node.jobs().count({.state = JobState::kQueued, .topic = near, .everywhere = true}))
              .count == 0);
    return std::nullopt;
  };
  const JobFilter filter{.topic = "*.x", .everywhere = true};
  const auto tally = must(removes ? caller.jobs.remove_all(filter) : caller.jobs.stop_all(filter));
  CHECK(tally.refused == 0);
  // The root's stop may reach a part before the call does, and the call then does not count the part.
  CHECK(tally.count >= (selects_root ? 1U : 4U));
  CHECK(tally.count <= (selects_root ? 5U : 4U));
  const JobFilter waiting{
      .topic = "*.x", .states = {JobState::kQueued, JobState::kDelayed}, .everywhere = true};
  CHECK(must(node.jobs().count(waiting)).count == 0);
  if (!selects_root)
    CHECK(eventually([&] { return must(root.info()).state == JobState::kQueued; }));
}

TEST_CASE_METHOD(TwoOwners, "A change at one owner says what it has left out") {
  const auto job = add_to_cluster_queue("work");
  const auto at_home = must(node.jobs().stop_all({.tag = "none"}));
  CHECK((at_home.partial && at_home.queue_elsewhere.empty()));
  move_away(job);
  const auto tally = must(node.jobs().stop_all({.topic = "work"}));
  CHECK((tally.count == 0 && tally.partial && tally.queue_elsewhere == "shared"));
  CHECK(must(node.jobs().stop_all({.topic = "other"})).queue_elsewhere.empty());
  CHECK((must(node.jobs().count({})).partial && must(node.jobs().search({})).partial));
  const auto all = must(node.jobs().stop_all({.topic = "work", .everywhere = true}));
  CHECK((all.count == 1 && !all.partial && all.queue_elsewhere.empty()));
}

TEST_CASE_METHOD(TwoOwners, "A change at one owner names a parent that it has left out") {
  must(node.queues().set("here", {{"topics", "part"}, {"scope", "cluster"}}));
  REQUIRE(eventually([&] { return other.queues().show("here").has_value(); }));
  const bool is_tagged = GENERATE(true, false);
  JobSpec top = spec("top"), part = spec("part");
  part.tags = {"batch"};
  if (is_tagged) top.tags = part.tags;
  const auto root = must(other.jobs().add_workflow({top, {{part}}}));
  REQUIRE(eventually([&] { return must(node.jobs().count({})).count == 1; }));
  const auto tally = must(node.jobs().stop_all({.tag = "batch"}));
  CHECK(tally.count == 1);
  CHECK(tally.parent_elsewhere == (is_tagged ? std::optional(root.id()) : std::nullopt));
}

TEST_CASE_METHOD(TwoOwners,
                 "A stop, a removal and a purge reach a moving job, and spare new jobs") {
  Interceptor caller(node);
  const auto check = [&](JobState expected, const std::function<Result<JobTally>()>& change) {
    const auto moving = must(node.jobs().add(spec("moving")));
    const auto staying = must(node.jobs().add(spec("staying")));
    // The first two changes refuse the moving job.
    int changes = 0;
    caller.replace = [&](call::Any& call) -> std::optional<Result<Answer>> {
      auto* jobs = std::get_if<call::ChangeJobs>(&call);
      if (jobs == nullptr || ++changes > 2) return std::nullopt;
      std::erase(jobs->numbers, must(moving.info()).number);
      if (changes == 1) REQUIRE(node.jobs().add(spec("new")));
      auto changed = must(control::Line{runtime::target_of(node), kLong}(*jobs));
      changed.refused = 1;
      changed.why = {Code::kUnreachable, "on its way"};
      return Answer{changed};
    };
    const auto tally = must(change());
    CHECK((tally.count == 2 && tally.refused == 0 && tally.why.empty()));
    CHECK((must(moving.info()).state == expected && must(staying.info()).state == expected));
    CHECK(must(node.jobs().stop_all({.topic = "new"})).count == 1);
  };
  check(JobState::kDropped, [&] { return caller.jobs.remove_all({.everywhere = true}); });
  check(JobState::kStopped, [&] { return caller.jobs.stop_all({.everywhere = true}); });
  check(JobState::kDropped, [&] { return Queues(caller.target).purge("default"); });
}

TEST_CASE_METHOD(TwoOwners, "A retry by filter reaches a moving job, and does not retry the copy") {
  must(node.jobs().stop(must(node.jobs().add(spec("work"))).id()));
  Interceptor caller(node);
  int refusals = 1;
  caller.replace = [&](call::Any& call) -> std::optional<Result<Answer>> {
    if (!std::holds_alternative<call::ChangeJobs>(call) || refusals-- <= 0) return std::nullopt;
    return Answer{ChangedJobs{.refused = 1, .why = {Code::kUnreachable, "on its way"}}};
  };
  caller.edit = [&](const call::Any&, Answer&) { must(node.jobs().stop_all({})); };
  const auto tally = must(caller.jobs.retry_all({.state = JobState::kStopped, .everywhere = true}));
  CHECK((tally.count == 1 && tally.ids.size() == 1 && tally.refused == 0));
}

TEST_CASE_METHOD(TwoOwners, "run_now ends each delay once, whatever the clock of the owner shows") {
  constexpr std::chrono::hours kHour{1};
  JobSpec delayed = spec("work");
  delayed.delay = kHour;
  REQUIRE(node.jobs().add(delayed));
  const bool hands_back = GENERATE(false, true);
  std::atomic<int> runs{0};
  const auto worker = must(node.consume("work", [&](RunningJob&) {
    ++runs;
    return hands_back ? JobOutcome::hand_back(Millis{kHour})
                      : JobOutcome::fail("no", Millis{kHour});
  }));
  const auto skew = GENERATE_COPY(-kHour, kHour);
  // The first search can miss the job, as if the job arrived from another owner just afterwards.
  int misses = GENERATE(0, 1);
  Interceptor caller(node);
  caller.edit = [&](const call::Any& call, Answer& answer) {
    if (auto* found = std::get_if<FoundJobs>(&answer)) {
      if (!found->jobs.empty() && misses-- > 0) {
        found->end = found->jobs.front().number;
        found->jobs.clear();
      }
      for (JobInfo& one : found->jobs) {
        one.added += skew;
        if (one.started) *one.started += skew;
      }
    }
    if (!std::holds_alternative<call::ChangeJobs>(call)) return;
    // The job fails, and another delayed job arrives, before the next pass.
    REQUIRE(eventually([&] { return count_in_state(node, JobState::kDelayed) > 0; }));
    REQUIRE(node.jobs().add(delayed));
  };
  CHECK(must(caller.jobs.change_all({.everywhere = true}, {.run_now = true})).count == 1);
  CHECK(runs == 1);
}

}  // namespace headrace::test
