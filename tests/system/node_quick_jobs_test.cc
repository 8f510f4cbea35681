// Orders, limits and time limits hold for jobs that are quick enough to take the owner's shortcuts.
#include <array>
#include <atomic>
#include <thread>

#include "tests/system/node_support.h"

namespace headrace::test {
namespace {

constexpr int kQuickJobs = 1500;

void add_quick_jobs(Node& owner, int keys) {
  std::vector<JobSpec> jobs;
  for (int n = 0; n < kQuickJobs; ++n) {
    jobs.push_back(spec("work", {{"n", n}}));
    if (keys > 0) jobs.back().key = std::to_string(n % keys);
  }
  must(owner.jobs().add_many(std::move(jobs)));
}

// The deadline is for each further job, because a handler that yields is slow on a busy machine.
bool all_succeed(Node& owner) {
  const auto succeeded = [&] { return must(owner.jobs().count({JobState::kSucceeded})).count; };
  for (auto before = succeeded(); before < kQuickJobs; before = succeeded()) {
    if (!eventually([&] { return succeeded() > before; })) return false;
  }
  return succeeded() == kQuickJobs;
}

TEST_CASE("Quick jobs of two workers never exceed a concurrency") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  must(owner.queues().set("default", {{"concurrency", 3}}));
  auto worker = open_worker(owner);
  std::atomic<int> running{0}, excess{0}, runs{0};
  const auto handler = [&](RunningJob&) {
    if (++running > 3) ++excess;
    std::this_thread::yield();
    ++runs;
    --running;
    return JobOutcome::ok();
  };
  const auto near = must(owner.consume("work", handler, {.parallel = 8}));
  const auto far = must(worker.consume("work", handler, {.parallel = 8}));
  add_quick_jobs(owner, 0);
  REQUIRE(all_succeed(owner));
  CHECK(excess == 0);
  CHECK(runs == kQuickJobs);
}

TEST_CASE("Quick jobs keep the order of their keys, with a concurrency or a time limit too") {
  constexpr int kKeys = 50;
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  must(owner.queues().set("default", {{GENERATE("concurrency", "time_limit"), 20}}));
  auto worker = open_worker(owner);
  std::array<std::atomic<int>, kKeys> done{};
  std::atomic<int> out_of_order{0};
  const auto handler = [&](RunningJob& job) {
    const int n = job.params().get<int>("n").value();
    if (done.at(static_cast<std::size_t>(n % kKeys))++ != n / kKeys) ++out_of_order;
    return JobOutcome::ok();
  };
  const auto consumer = must(worker.consume("work", handler, {.parallel = 4}));
  add_quick_jobs(owner, kKeys);
  REQUIRE(all_succeed(owner));
  CHECK(out_of_order == 0);
}

TEST_CASE("Only the job that hangs among quick jobs reaches the time limit") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  must(owner.queues().set("default", {{"time_limit", 1}, {"backoff", "1ms"}}));
  auto worker = open_worker(owner);
  const auto handler = [](RunningJob& job) {
    if (job.params().get<int>("n") == kQuickJobs / 2 && job.attempt() == 1)
      eventually([&] { return job.stopping(); });
    return JobOutcome::ok();
  };
  const auto consumer = must(worker.consume("work", handler));
  add_quick_jobs(owner, 0);
  REQUIRE(all_succeed(owner));
  CHECK(must(owner.queues().show("default")).queues.at(0).figures.failed == 1);
}

}  // namespace
}  // namespace headrace::test
