// Waiting for the results of jobs without a thread for each.
#include <atomic>
#include <map>
#include <stop_token>

#include "headrace/client.h"
#include "headrace/limits/messages.h"
#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

namespace {

// What came of the waits, by number.
using Outcomes = Slot<std::map<int, Result<Value>>>;

auto into(Outcomes& outcomes, int number) {
  return [&outcomes, number](Result<Value> result) {
    outcomes.change([&](auto& all) { all.emplace(number, std::move(result)); });
  };
}

bool wait_for(Outcomes& outcomes, std::size_t count) {
  return outcomes.wait([&](const auto& all) { return all.size() == count; });
}

}  // namespace

TEST_CASE("results come to whoever asked for them, at the owner and elsewhere") {
  TemporaryDirectory directory;
  auto owner = open_owner(directory);
  auto worker = open_worker(owner);
  Outcomes outcomes;
  const auto good = must(owner.jobs().add(spec("good")));
  const auto bad = must(worker.jobs().add(spec("bad")));
  must(good.result_async(into(outcomes, 1)));
  must(bad.result_async(into(outcomes, 2)));
  const auto consumer = must(worker.consume(">", [](RunningJob& job) {
    return job.topic() == "good" ? JobOutcome::ok("done") : JobOutcome::cancel("broken");
  }));
  REQUIRE(wait_for(outcomes, 2));
  must(good.result_async(into(outcomes, 3)));  // it has ended
  REQUIRE(wait_for(outcomes, 3));
  const auto all = outcomes.get();
  CHECK(all.at(1).value() == Value("done"));
  CHECK(all.at(2).error().code == Code::kJobFailed);
  CHECK(all.at(2).error().message.find("broken") != std::string::npos);
  CHECK(all.at(3).value() == Value("done"));
}

TEST_CASE("a node that closes ends all waits, but for those that were given up") {
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  const BothModes modes(node);
  const auto job = must(node.jobs().add(spec("nobody.runs.this")));
  Outcomes outcomes;
  std::stop_source given_up;
  must(job.result_async(into(outcomes, 1)));
  must(job.result_async(into(outcomes, 2), given_up.get_token()));
  given_up.request_stop();
  must(node.close());
  const auto all = outcomes.get();
  REQUIRE(all.size() == 1);
  CHECK(all.at(1).error().code == Code::kClosed);
  CHECK(job.result_async(into(outcomes, 3)).error().code == Code::kClosed);
}

TEST_CASE("thousands of results that are waited for keep no place from other calls") {
  constexpr std::size_t kMany = 2'000;
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  const auto job = must(node.jobs().add(spec("work")));
  std::atomic<std::size_t> told{0};
  for (std::size_t i = 0; i < kMany; ++i) {
    must(job.result_async([&](const Result<Value>&) { ++told; }));
  }
  CHECK(node.jobs().add(spec("other")));
  const auto consumer = must(node.consume("work", [](RunningJob&) { return JobOutcome::ok(); }));
  CHECK(eventually([&] { return told == kMany; }));
}

TEST_CASE("a callback that waits for another result does not hold it up") {
  TemporaryDirectory directory;
  auto owner = open_owner(directory);
  const auto first = must(owner.jobs().add(spec("first")));
  const auto second = must(owner.jobs().add(spec("second")));
  Outcomes outcomes;
  Slot<bool> heard;
  must(first.result_async([&](const Result<Value>& result) {
    const bool in_time = wait_for(outcomes, 1);
    heard.change([&](bool& value) { value = result && in_time; });
  }));
  must(second.result_async(into(outcomes, 2)));
  const auto consumer = must(owner.consume(">", [](RunningJob&) { return JobOutcome::ok(); }));
  CHECK(heard.wait([](bool value) { return value; }));
}

TEST_CASE("a result is as large as the largest payload, for whoever asks, and after a restart") {
  TemporaryDirectory directory;
  Bytes bytes;
  for (std::uint64_t i = 0; bytes.size() < limits::kJobPayloadBytes; ++i) {  // no two pieces alike
    bytes.append(reinterpret_cast<const char*>(&i), sizeof i);
  }
  const Value largest(Blob{bytes});
  const auto handler = [&](RunningJob&) { return JobOutcome::ok(largest); };
  std::vector<JobId> ids;
  {
    auto owner = open_owner(directory);
    auto worker = open_worker(owner);
    auto client = must(Client::connect({.endpoint = owner.endpoint(), .timeout = kTransfer}));
    const auto there = must(worker.consume("there", handler));
    const auto here = must(owner.consume("here", handler));
    for (const auto* topic : {"there", "here"}) {
      const auto job = must(worker.jobs().add(spec(topic), kTransfer));
      ids.push_back(job.id());
      CHECK((must(job.result(kTransfer)) == largest));
      CHECK((must(owner.jobs().get(job.id(), kTransfer)).result == largest));
      CHECK((must(client.wait(job.id(), kTransfer)).result == largest));
      CHECK((must(client.get(job.id(), kTransfer)).result == largest));
    }
    for (const auto& job : must(owner.jobs().find({}))) CHECK_FALSE(job.result);
  }
  auto owner = open_owner(directory);
  for (const auto& id : ids) CHECK((must(owner.jobs().get(id, kTransfer)).result == largest));
}

TEST_CASE("a time-out of 0 asks how a job stands, and does not wait for its end") {
  TemporaryDirectory directory;
  auto owner = open_owner(directory);
  auto worker = open_worker(owner);
  constexpr Millis kNone{0};
  const auto consumer =
      must(owner.consume("done", [](RunningJob&) { return JobOutcome::ok("done"); }));
  for (Node* node : {&owner, &worker}) {
    auto client = must(Client::connect({.endpoint = node->endpoint(), .timeout = kNone}));
    const auto waits = must(node->jobs().add(spec("waits"), kNone));
    CHECK(waits.result(kNone).error().code == Code::kTimeout);
    CHECK(client.wait(waits.id(), kNone).error().code == Code::kTimeout);
    const auto done = must(node->jobs().add(spec("done"), kNone));
    must(done.result(kLong));
    CHECK(must(done.result(kNone)) == Value("done"));
    CHECK(must(client.wait(done.id(), kNone)).result == Value("done"));
    CHECK(must(client.get(done.id(), kNone)).result == Value("done"));
    CHECK_FALSE(must(client.find({.topic = "done"}, kNone)).empty());
    CHECK_FALSE(must(client.members(kNone)).empty());
    must(client.add(spec("waits"), kNone));
    must(client.set_setting("a", Value(1), kNone));
  }
}
