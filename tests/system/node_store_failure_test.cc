// A node whose disk fails under it.
#include <set>
#include <thread>

#include "core/store/env.h"
#include "nodes/runtime/setup.h"
#include "tests/system/node_support.h"
#include "tests/unit/store/fault_env.h"

using namespace headrace;
using namespace headrace::test;

namespace {

struct Fixture {
  TemporaryDirectory directory;
  PreadEnv files;
  FaultEnv env{files};
  Slot<std::vector<std::string>> notes;

  Node open() {
    runtime::InternalOptions internal;
    internal.store.env = &env;
    NodeOptions options;
    options.note = [this](const NodeNote& note) {
      notes.change([&](auto& all) { all.push_back(note.text); });
    };
    options.data = directory.path();
    return must(runtime::open_node(options, std::move(internal)));
  }
};

}  // namespace

TEST_CASE("after a failed write an add ends unknown, and the node goes on by itself") {
  Fixture fixture;
  auto node = fixture.open();
  Slot<int> ran;
  const auto consumer = must(node.consume("t", [&](RunningJob&) {
    ran.change([](int& count) { ++count; });
    return JobOutcome::ok();
  }));
  Slot<int> heard;
  const auto registration =
      must(node.on("event", [&](const Event&) { heard.change([](int& count) { ++count; }); }));
  const auto before = must(node.jobs().add(spec("t")));
  must(before.result(kLong));
  REQUIRE_FALSE(node.members().empty());
  const auto incarnation = node.members().front().incarnation;

  auto job = spec("t");
  job.id = JobId::from_halves(1, 1);
  fixture.env.fail_next_sync();
  const auto failed = node.jobs().add(job);
  REQUIRE_FALSE(failed);
  CHECK(failed.error().code == Code::kOutcomeUnknown);
  CHECK(failed.error().message.find(job.id->hex()) != std::string::npos);

  // The same job again, as the error says; while the store opens it may fail with kStore.
  std::optional<JobHandle> handle;
  REQUIRE(eventually([&] {
    auto added = node.jobs().add(job);
    if (added) handle = std::move(*added);
    return handle.has_value();
  }));
  CHECK(handle->id() == *job.id);
  must(handle->result(kLong));
  CHECK(must(before.info()).state == JobState::kSucceeded);
  CHECK(node.members().front().incarnation > incarnation);
  REQUIRE(eventually([&] { return node.match_count("event") == 1; }));
  must(node.publish("event"));
  CHECK(heard.wait([](int count) { return count == 1; }));
}

TEST_CASE("after a failed write a job in an order begins again only when its handler has stopped") {
  Fixture fixture;
  auto node = fixture.open();
  must(node.queues().set("default", {{"type", "ordered"}}));
  std::atomic<int> begun{0}, stopped{0};
  const auto handler = [&](RunningJob& job) {
    if (++begun > 1) return JobOutcome::ok(stopped.load());
    while (!job.stopping()) std::this_thread::sleep_for(Millis{5});
    std::this_thread::sleep_for(Millis{500});
    ++stopped;
    return JobOutcome::hand_back();
  };
  const auto consumer = must(node.consume("t", handler, {.parallel = 2}));
  const auto job = must(node.jobs().add(spec("t")));
  REQUIRE(eventually([&] { return begun == 1; }));
  fixture.env.fail_next_sync();
  static_cast<void>(node.jobs().add(spec("other")));
  REQUIRE(eventually([&] { return begun == 2; }));
  CHECK(must(job.result(kLong)) == Value(1));
}

TEST_CASE("adds that fail together are told an id each, and the others get theirs in order") {
  Fixture fixture;
  Slot<std::vector<Result<JobHandle>>> answers;
  auto node = fixture.open();
  REQUIRE(node.jobs().add(spec("first")));
  const bool fails = GENERATE(false, true);
  if (fails) fixture.env.fail_next_sync();
  for (int i = 0; i < 200; ++i) {
    must(node.jobs().add_async(spec("t." + std::to_string(i)), [&](Result<JobHandle> answer) {
      answers.change([&](auto& all) { all.push_back(std::move(answer)); });
    }));
  }
  REQUIRE(answers.wait([](const auto& all) { return all.size() == 200; }));
  std::set<std::string> told;
  int i = 0;
  for (const auto& answer : answers.get()) {
    if (!fails) CHECK(must(answer.value().info()).topic == "t." + std::to_string(i++));
    if (!answer && answer.error().code == Code::kOutcomeUnknown) CHECK(told.insert(answer.error().message).second);
  }
  CHECK(told.empty() != fails);
}

TEST_CASE("a wait for a job's end outlives a failure of the store") {
  Fixture fixture;
  auto node = fixture.open();
  const auto waited = must(node.jobs().add(spec("later")));
  bool refused = false;
  std::thread failing([&] {
    fixture.env.fail_next_sync();
    refused = !node.jobs().add(spec("x"));
    auto consumer = node.consume("later", [](RunningJob&) { return JobOutcome::ok("late"); });
    if (consumer) consumer->keep();
  });
  const auto result = waited.result(kLong);
  failing.join();
  CHECK(refused);
  CHECK(must(result) == Value("late"));
}

TEST_CASE(
    "others see a node whose store failed alive, in a later incarnation, with its consumers") {
  Fixture fixture;
  auto node = fixture.open();
  TemporaryDirectory directory;
  auto other = must(Node::open({.data = directory.path(), .join = {node.endpoint()}}));
  must(other.wait_ready(kLong));
  const auto consumer = must(node.consume("t", [](RunningJob&) { return JobOutcome::ok(); }));
  must(must(other.jobs().add(spec("t"))).result(kLong));
  fixture.env.fail_next_sync();
  REQUIRE_FALSE(node.jobs().add(spec("x")));
  must(must(other.jobs().add(spec("t"))).result(kLong));
}
