// Why handlers are told to stop, and consumers with one thread for all slots.
#include <atomic>
#include <filesystem>
#include <mutex>
#include <vector>

#include "tests/system/node_support.h"

namespace headrace::test {
namespace {

// A consumer that defers every job, and records the stop reasons that its callbacks get.
class StopRecorder final {
 public:
  explicit StopRecorder(Node& node, unsigned parallel = 1) {
    const auto handler = [seen = seen_](RunningJob& job) {
      job.on_stop([seen](StopReason reason) {
        const std::lock_guard lock(seen->mutex);
        seen->reasons.push_back(reason);
      });
      const std::lock_guard lock(seen->mutex);
      seen->jobs.push_back(job.defer());
      return JobOutcome::later();
    };
    consumer_ = must(node.consume("work", handler, {.parallel = parallel, .one_thread = true}));
  }

  // Waits for the run with this index.
  DeferredJob run(std::size_t index = 0) {
    REQUIRE(eventually([&] { return started() > index; }));
    const std::lock_guard lock(seen_->mutex);
    return seen_->jobs.at(index);
  }
  std::size_t started() {
    const std::lock_guard lock(seen_->mutex);
    return seen_->jobs.size();
  }
  bool hears(const std::vector<StopReason>& reasons) {
    return eventually([&] {
      const std::lock_guard lock(seen_->mutex);
      return seen_->reasons == reasons;
    });
  }
  bool hears_last(StopReason reason) {
    return eventually([&] {
      const std::lock_guard lock(seen_->mutex);
      return !seen_->reasons.empty() && seen_->reasons.back() == reason;
    });
  }
  void interrupt() { consumer_->interrupt(); }

 private:
  struct Seen {
    std::mutex mutex;
    std::vector<DeferredJob> jobs;
    std::vector<StopReason> reasons;
  };
  std::shared_ptr<Seen> seen_ = std::make_shared<Seen>();
  std::optional<Consumer> consumer_;
};

TEST_CASE("A handler hears of a stop that follows its soft time limit") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  auto worker = open_worker(owner);
  must(owner.queues().set("default", {{"soft_time_limit", "500ms"}}));
  StopRecorder recorder(worker);
  const auto job = must(owner.jobs().add(spec("work")));
  const auto run = recorder.run();
  REQUIRE(recorder.hears({StopReason::kSoftTimeLimit}));
  must(owner.jobs().stop(job.id()));
  CHECK(recorder.hears({StopReason::kSoftTimeLimit, StopReason::kStopped}));
  CHECK(run.job().stop_reason() == StopReason::kStopped);
  run.finish(JobOutcome::hand_back());
  CHECK(must(job.wait(kLong)).state == JobState::kStopped);
}

TEST_CASE("The time limit is the last stop reason, although the job is then lost too") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  must(owner.queues().set("default", {{"time_limit", "1s"}, {"max_attempts", 1}}));
  StopRecorder recorder(owner);
  const auto job = must(owner.jobs().add(spec("work")));
  const auto run = recorder.run();
  CHECK(must(job.wait(kLong)).state == JobState::kGivenUp);
  close_and_wait(owner, Millis{0});
  CHECK(recorder.hears({StopReason::kTimeLimit}));
  CHECK(run.job().stop_reason() == StopReason::kTimeLimit);
}

TEST_CASE("An interrupted handler hears of the closing, and of the loss when the drain ends") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  const BothModes modes(owner);
  StopRecorder recorder(owner);
  REQUIRE(owner.jobs().add(spec("work")));
  const auto run = recorder.run();
  CHECK(run.job().stop_reason() == StopReason::kNone);
  recorder.interrupt();
  CHECK(run.job().stopping());
  REQUIRE(recorder.hears({StopReason::kClosing}));

  // A callback that comes late gets the current reason. It may hold its own job.
  const auto late = std::make_shared<std::atomic<StopReason>>(StopReason::kNone);
  run.job().on_stop([late, run](StopReason reason) { *late = reason; });
  CHECK(eventually([&] { return *late == StopReason::kClosing; }));

  close_and_wait(owner, Millis{0});
  CHECK(recorder.hears({StopReason::kClosing, StopReason::kLost}));
}

TEST_CASE("An ordered job is lost when its owner stays away, also after a soft time limit") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  auto worker = open_worker(owner);
  must(owner.queues().set("default",
                          {{"type", "ordered"}, {"lease", "2s"}, {"soft_time_limit", "500ms"}}));
  StopRecorder recorder(worker);
  REQUIRE(owner.jobs().add(spec("work")));
  const auto run = recorder.run();
  REQUIRE(eventually([&] { return run.job().stopping(); }));
  close_and_wait(owner, Millis{0});
  CHECK(recorder.hears_last(StopReason::kLost));
  run.finish(JobOutcome::hand_back());
}

TEST_CASE("A consumer with one thread fills all its slots, and refills a freed one") {
  constexpr unsigned kSlots = 300;
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  const auto threads = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
  };
  const auto before = threads();
  StopRecorder recorder(owner, kSlots);
  const auto jobs = must(owner.jobs().add_many(std::vector(kSlots + 1, spec("work"))));
  recorder.run(kSlots - 1);
  CHECK(threads() - before < 100);
  CHECK(recorder.started() == kSlots);
  recorder.run(0).finish(JobOutcome::ok());
  recorder.run(kSlots).finish(JobOutcome::ok(7));
  CHECK(must(jobs.back().result(kLong)) == Value(7));
}

}  // namespace
}  // namespace headrace::test
