// Callbacks that take long, wait for other jobs, or have a node of their own.
#include <array>
#include <atomic>
#include <optional>
#include <vector>

#include "headrace/limits/node.h"
#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

namespace {

// How many handlers are at work at once, at most.
class AtWork {
 public:
  void begin() {
    const int now = ++count_;
    for (int most = most_; most < now && !most_.compare_exchange_weak(most, now);) {
    }
  }
  void end() { --count_; }
  int most() const { return most_; }

 private:
  std::atomic<int> count_{0}, most_{0};
};

// For each job: adds the next one at `to` and waits for it, `depth` times.
auto descend(Node& node, const std::string& to, AtWork& at_work) {
  return [&node, to, &at_work](RunningJob& job) {
    at_work.begin();
    const auto depth = *job.params().get<int>("depth");
    Result<Value> below = Value(0);
    if (depth > 0) {
      const auto next = node.jobs().add(spec(to, {{"depth", depth - 1}}));
      at_work.end();
      below = next ? next->result(kLong) : fail(next.error());
      at_work.begin();
    }
    at_work.end();
    if (!below) return JobOutcome::cancel(below.error().message);
    return JobOutcome::ok(Value(*below->as_int() + 1));
  };
}

}  // namespace

TEST_CASE("event callbacks that take long hold up no others") {
  Slot<bool> go;
  Slot<int> ran;
  auto node = must(Node::open());
  std::vector<Registration> slow;
  for (int i = 0; i < 6; ++i) {
    slow.push_back(must(node.on("slow." + std::to_string(i),
                                [&](const Event&) { go.wait([](bool value) { return value; }); })));
    must(node.publish("slow." + std::to_string(i)));
  }
  const auto alarm =
      must(node.on("alarm", [&](const Event&) { ran.change([](int& count) { ++count; }); }));
  must(node.publish("alarm"));
  CHECK(ran.wait([](int count) { return count == 1; }));
  go.change([](bool& value) { value = true; });
}

TEST_CASE("a callback can add a job while all calls that may be under way are") {
  TemporaryDirectory directory;
  Slot<bool> go;
  Slot<int> added;
  auto node = open_owner(directory);
  auto small = spec("nobody");
  small.level = Level::kMemory;
  // The places are given back when the first of these has ended.
  for (std::size_t i = 0; i < limits::kPendingCalls; ++i) {
    must(node.jobs().add_async(small,
                               [&](const auto&) { go.wait([](bool value) { return value; }); }));
  }
  const auto registration = must(node.on("t", [&](const Event&) {
    const auto job = node.jobs().add(small, Millis{5'000});
    added.change([&](int& state) { state = job ? 1 : 2; });
  }));
  must(node.publish("t"));
  // A failed check must not end the test here, because each callback would then wait for `go`.
  CHECK(added.wait([](int state) { return state != 0; }));
  CHECK(added.get() == 1);
  go.change([](bool& value) { value = true; });
}

TEST_CASE("a handler may wait for jobs of its own kind, and no more than `parallel` are at work") {
  TemporaryDirectory directory;
  AtWork at_work;
  auto node = open_owner(directory);
  const auto consumer = must(node.consume("t", descend(node, "t", at_work)));
  CHECK(must(must(node.jobs().add(spec("t", {{"depth", 5}}))).result(kLong)) == Value(6));
  CHECK(at_work.most() == 1);
}

TEST_CASE("handlers of two kinds may wait for jobs of each other's") {
  TemporaryDirectory directory;
  AtWork first, second;
  auto node = open_owner(directory);
  const auto a = must(node.consume("a", descend(node, "b", first)));
  const auto b = must(node.consume("b", descend(node, "a", second)));
  std::vector<JobHandle> jobs;
  for (int i = 0; i < 3; ++i) jobs.push_back(must(node.jobs().add(spec("a", {{"depth", 4}}))));
  for (const auto& job : jobs) CHECK(must(job.result(kLong)) == Value(5));
  CHECK(first.most() == 1);
  CHECK(second.most() == 1);
}

TEST_CASE("a handler that waits for what its own window has no place for is told so") {
  TemporaryDirectory directory;
  AtWork at_work;
  auto node = open_owner(directory);
  const auto consumer =
      must(node.consume("t", descend(node, "t", at_work), {.parallel = 1, .hwm = 2}));
  // Of three that wait for each other two find a place.
  const auto result = must(node.jobs().add(spec("t", {{"depth", 2}}))).result(kLong);
  REQUIRE_FALSE(result);
  CHECK(result.error().message.find("cannot free its slot") != std::string::npos);
  CHECK(must(must(node.jobs().add(spec("t", {{"depth", 1}}))).result(kLong)) == Value(2));
}

TEST_CASE("a handler can open a node of its own, and close it") {
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  const auto consumer = must(node.consume("t", [](RunningJob&) {
    auto own = Node::open();
    if (!own) return JobOutcome::cancel(own.error().message);
    const auto closed = own->close();
    return closed ? JobOutcome::ok("closed") : JobOutcome::cancel(closed.error().message);
  }));
  CHECK(must(must(node.jobs().add(spec("t"))).result(kLong)) == Value("closed"));
}

TEST_CASE("callbacks that end each other's registrations and consumers do not wait for ever") {
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  std::array<std::optional<Consumer>, 2> consumers;
  std::optional<Registration> registration;
  Slot<int> begun, ended;
  const auto one_more = [](int& count) { ++count; };
  // Each ends the next one, when all of them run.
  const auto run = [&](auto& next) {
    begun.change(one_more);
    begun.wait([](int count) { return count == 3; });
    next.reset();
    ended.change(one_more);
  };
  consumers[0] = must(node.consume("first", [&](RunningJob&) {
    run(consumers[1]);
    return JobOutcome::ok();
  }));
  consumers[1] = must(node.consume("second", [&](RunningJob&) {
    run(registration);
    return JobOutcome::ok();
  }));
  registration = must(node.on("third", [&](const Event&) { run(consumers[0]); }));
  const std::array jobs{must(node.jobs().add(spec("first"))),
                        must(node.jobs().add(spec("second")))};
  must(node.publish("third"));
  CHECK(ended.wait([](int count) { return count == 3; }));
}
