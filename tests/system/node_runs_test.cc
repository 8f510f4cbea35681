// What a handler does beside returning, from other threads too.
#include <future>
#include <thread>

#include "headrace/client.h"
#include "tests/system/node_support.h"

namespace headrace::test {
namespace {

// A consumer whose runs the test ends.
class Deferring final {
 public:
  Deferring(Node& node, unsigned parallel) {
    const auto defer = [this](RunningJob& job) {
      runs_.at(begun++).set_value(job.defer());
      return JobOutcome::later();
    };
    consumer_ = must(node.consume("work", defer, {.parallel = parallel}));
  }
  DeferredJob next() {
    auto run = runs_.at(taken_++).get_future();
    REQUIRE(run.wait_for(kLong) == std::future_status::ready);
    return run.get();
  }
  void end() { consumer_.reset(); }

  std::atomic<std::size_t> begun{0};

 private:
  std::array<std::promise<DeferredJob>, 8> runs_;
  std::size_t taken_ = 0;
  std::optional<Consumer> consumer_;
};

TEST_CASE(
    "A deferred run keeps, tells and adds from another thread, and the next attempt goes on "
    "there") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  auto worker = open_worker(owner);
  auto client = must(Client::connect({.endpoint = worker.endpoint()}));
  Deferring runs(worker, 1);
  const auto id = must(client.add_many({spec("work")})).front().id;
  const auto first = runs.next();
  first.job().progress(400, 1000);
  first.job().log("half way");
  must(first.job().keep("page", 400, kLong));
  must(first.job().add(spec("never")));
  CHECK(must(owner.jobs().get(id)).log == std::vector<std::string>{"half way"});
  first.finish(JobOutcome::fail("jam", Millis{0}));

  const auto second = runs.next();
  CHECK(first.job().keep("page", 1).error().code == Code::kClosed);
  CHECK(must(second.job().kept().get<int>("page")) == 400);
  CHECK(second.job().last_error() == "jam");
  must(second.job().add(spec("mail")));
  second.finish(JobOutcome::ok());
  REQUIRE(eventually([&] { return must(owner.jobs().get(id)).state == JobState::kSucceeded; }));
  const auto added = must(client.jobs().search({JobState::kQueued})).jobs;
  REQUIRE(added.size() == 1);
  CHECK(added.front().topic == "mail");
}

TEST_CASE("A deferred run keeps its slot beyond its time limit") {
  // A job whose limit passes before its thread gets a processor never reaches the handler. The
  // steps are then repeated.
  CHECK(eventually([] {
    const TemporaryDirectory directory;
    auto owner = open_owner(directory);
    must(owner.queues().set("default", {{"time_limit", "50ms"}, {"max_attempts", 1}}));
    Deferring runs(owner, 1);
    const auto jobs = must(owner.jobs().add_many({spec("work"), spec("work")}));
    CHECK(must(jobs.front().wait(kLong)).state == JobState::kGivenUp);
    if (runs.begun == 0) return false;
    const auto first = runs.next();
    if (first.job().id() != jobs.front().id()) return false;
    std::this_thread::sleep_for(Millis{200});
    CHECK(runs.begun == 1);
    first.finish(JobOutcome::ok());
    must(jobs.back().wait(kLong));
    return runs.begun == 2 && runs.next().job().id() == jobs.back().id();
  }));
}

TEST_CASE("When its consumer ends, a deferred run in an order has time to stop") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  const BothModes modes(owner);
  must(owner.queues().set("default", {{"type", "ordered"}}));
  Deferring runs(owner, 1);
  const auto job = must(owner.jobs().add(spec("work")));
  const auto run = runs.next();
  const Deferring other(owner, 1);
  const std::jthread ending([&] { runs.end(); });
  REQUIRE(eventually([&] { return run.job().stopping(); }));
  std::this_thread::sleep_for(Millis{200});
  run.job().mark_complete();
  run.finish(JobOutcome::ok(7));
  CHECK(must(job.result(kLong)) == Value(7));
  CHECK(other.begun == 0);
}

}  // namespace
}  // namespace headrace::test
