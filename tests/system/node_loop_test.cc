// A program with a loop of its own runs the callbacks itself.
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <thread>

#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

namespace {

// Waits for the descriptor and runs what is due, until `done`.
template <typename Done>
void run_until(Node& node, int descriptor, Done done) {
  const auto deadline = std::chrono::steady_clock::now() + kLong;
  while (!done()) {
    REQUIRE(std::chrono::steady_clock::now() < deadline);
    pollfd wait{descriptor, POLLIN, 0};
    if (::poll(&wait, 1, 1'000) > 0) node.run_ready();
  }
}

}  // namespace

TEST_CASE("callbacks run in run_ready() alone, on the thread that calls it") {
  TemporaryDirectory directory;
  auto owner = open_owner(directory);
  auto node = open_worker(owner);
  const int descriptor = must(node.descriptor());
  const auto here = std::this_thread::get_id();
  int elsewhere = 0;
  int events = 0;
  int jobs = 0;
  int answers = 0;
  const auto count = [&](int& calls) {
    if (std::this_thread::get_id() != here) ++elsewhere;
    ++calls;
  };
  auto registration = must(node.on("a", [&](const Event&) { count(events); }));
  auto consumer = must(node.consume("b", [&](RunningJob&) {
    count(jobs);
    return JobOutcome::ok(jobs);
  }));
  REQUIRE(eventually([&] { return owner.match_count("a") == 1; }));
  for (int i = 0; i < 100; ++i) must(owner.publish("a"));
  std::vector<JobHandle> added;
  for (int i = 0; i < 20; ++i) added.push_back(must(owner.jobs().add(spec("b"))));
  must(node.jobs().add_async(spec("nobody"), [&](const Result<JobHandle>& job) {
    CHECK(job);
    count(answers);
  }));
  run_until(node, descriptor, [&] { return events == 100 && jobs == 20 && answers == 1; });
  CHECK(elsewhere == 0);
  for (const auto& job : added) CHECK(job.result(kLong));
}

TEST_CASE("a handler in the program's own loop can't wait for a job that this loop must run") {
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  const int descriptor = must(node.descriptor());
  std::optional<Result<Value>> inner;
  auto consumer = must(node.consume("a", [&](RunningJob& job) {
    if (job.params().empty()) inner = must(node.jobs().add(spec("a", {{"inner", true}}))).result();
    return JobOutcome::ok();
  }));
  auto outer = must(node.jobs().add(spec("a")));
  run_until(node, descriptor, [&] { return inner.has_value(); });
  CHECK(inner->error().code == Code::kInvalid);
}

TEST_CASE("a node whose callbacks its program runs can be closed with some due") {
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  static_cast<void>(must(node.descriptor()));
  int events = 0;
  auto registration = must(node.on("a", [&](const Event&) { ++events; }));
  auto consumer = must(node.consume("b", [&](RunningJob&) { return JobOutcome::ok(); }));
  for (int i = 0; i < 10; ++i) must(node.publish("a"));
  static_cast<void>(must(node.jobs().add(spec("b"))));
  must(node.close());
  CHECK(events == 10);
  CHECK(node.descriptor().error().code == Code::kClosed);
}

TEST_CASE(
    "Each kind of shutdown lets a deferred job finish, although the loop's only thread shuts "
    "down") {
  const bool in_program = GENERATE(false, true);
  const std::string how = GENERATE("close", "close_async", "close_async and close", "~Consumer");
  CAPTURE(in_program, how);
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  must(owner.queues().set("default", {{"type", "ordered"}}));  // Gives ~Consumer a grace period.
  std::atomic<int> begun = 0, closes = 0;
  std::optional node = open_worker(owner);
  const int descriptor = in_program ? must(node->descriptor()) : -1;
  const auto wait = [&](const auto& holds) {
    in_program ? run_until(*node, descriptor, holds) : static_cast<void>(eventually(holds));
  };
  std::optional consumer = must(node->consume("work", [&](RunningJob& job) {
    job.on_stop([later = job.defer()](StopReason) {
      std::this_thread::sleep_for(Millis{50});
      later.job().mark_complete();
      later.finish(JobOutcome::ok(7));
    });
    ++begun;
    return JobOutcome::later();
  }));
  const auto jobs = must(owner.jobs().add_many({spec("work"), spec("work")}));
  wait([&] { return begun == 1; });
  if (how == "close") must(node->close(kLong));
  if (how == "~Consumer") consumer.reset();
  if (how.starts_with("close_async")) {
    const auto count = [&](const Result<void>& closed) { closes += closed ? 1 : 100; };
    must(node->close_async(kLong, count));
    CHECK(node->close_async(kLong, count).error().code == Code::kClosed);
    how == "close_async" ? wait([&] { return closes > 0; }) : must(node->close(kLong));
    CHECK(closes == 1);
  }
  CHECK(must(jobs[0].result(kLong)) == Value(7));
  CHECK(begun == 1);
}

TEST_CASE(
    "The destructors of handles and of the node start no event callback in the program's loop") {
  const TemporaryDirectory directory;
  int events = 0;
  const auto count = [&](const Event&) { ++events; };
  {
    auto node = open_owner(directory);
    static_cast<void>(must(node.descriptor()));
    must(node.subscribe("a", count)).keep();
    const auto plain = must(node.subscribe("a", count));
    const auto durable = must(node.subscribe("a", count, {.durable = "d"}));
    const auto consumer = must(node.consume("b", [](RunningJob&) { return JobOutcome::ok(); }));
    must(node.publish_durable({"a"}));
    static_cast<void>(must(node.jobs().add(spec("b"))));
  }
  CHECK(events == 0);
}

TEST_CASE("No job starts after close_async() has returned") {
  const TemporaryDirectory directory;
  auto node = open_owner(directory);
  static_cast<void>(must(node.jobs().add_many(std::vector(2'000, spec("work")))));
  constexpr int kLast = 1'000;  // By then, the consumer holds many jobs in advance.
  std::atomic<int> begun = 0;
  const auto consumer = must(node.consume("work", [&](RunningJob&) {
    if (++begun == kLast) node.close_async(kLong, [](const Result<void>&) {}).value();
    return JobOutcome::ok();
  }));
  must(node.run());
  must(node.close(kLong));
  CHECK(begun == kLast);
}

TEST_CASE("The destructor and a later close() shorten the drain of close_async()") {
  const bool destroys = GENERATE(true, false);
  const TemporaryDirectory directory;
  std::optional node = open_owner(directory);
  const int descriptor = must(node->descriptor());
  int events = 0, closes = 0;
  std::optional<DeferredJob> unfinished;
  must(node->subscribe("a", [&](const Event&) { ++events; })).keep();
  const auto consumer = must(node->consume("work", [&](RunningJob& job) {
    unfinished = job.defer();
    return JobOutcome::later();
  }));
  static_cast<void>(must(node->jobs().add(spec("work"))));
  run_until(*node, descriptor, [&] { return unfinished.has_value(); });
  must(node->publish("a"));
  must(node->close_async(kForever, [&](const Result<void>&) { ++closes; }));
  destroys ? node.reset() : static_cast<void>(close_and_wait(*node, Millis{50}));
  CHECK(closes == 1);
  if (destroys) CHECK(events == 0);
}

TEST_CASE("A callback can begin to close its node, and the completion can destroy the node") {
  const bool in_program = GENERATE(false, true);
  const TemporaryDirectory directory;
  Slot<std::string> codes;
  const auto note = [&](const NodeNote& one) {
    codes.change([&](std::string& all) { all += one.code; });
  };
  auto node = std::make_unique<Node>(must(Node::open({.data = directory.path(), .note = note})));
  Node& open = *node;
  const int descriptor = in_program ? must(open.descriptor()) : -1;
  const auto job = must(open.jobs().add(spec("work")));
  std::atomic<bool> is_set_up = false, is_gone = false;
  std::optional<DeferredJob> unfinished;
  const auto destroy = [&](const Result<void>&) {
    eventually([&] { return is_set_up.load(); });
    node.reset();
    is_gone = true;
  };
  const auto consumer = must(open.consume("work", [&](RunningJob& run) {
    unfinished = run.defer();
    open.close_async(Millis{200}, destroy).value();
    return JobOutcome::later();
  }));
  is_set_up = true;
  if (in_program) run_until(open, descriptor, [&] { return is_gone.load(); });
  REQUIRE(eventually([&] { return is_gone.load(); }));
  CHECK(codes.get().find("node.jobs_abandoned") != std::string::npos);
}

TEST_CASE("a program that takes a signal by its loop gets it there, not in a callback") {
  sigset_t usr1;
  sigset_t before;
  sigemptyset(&usr1);
  sigaddset(&usr1, SIGUSR1);
  auto node = must(Node::open());
  pthread_sigmask(SIG_BLOCK, &usr1, &before);
  const int descriptor = must(node.descriptor());
  ::kill(::getpid(), SIGUSR1);
  int events = 0;
  auto registration = must(node.on("a", [&](const Event&) { ++events; }));
  must(node.publish("a"));
  run_until(node, descriptor, [&] { return events == 1; });
  int signal = 0;
  CHECK(::sigwait(&usr1, &signal) == 0);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

TEST_CASE("a forked child runs none of the callbacks of its parent's loop") {
  auto node = must(Node::open());
  const int descriptor = must(node.descriptor());
  int events = 0;
  auto registration = must(node.on("a", [&](const Event&) { ++events; }));
  must(node.publish("a"));
  pollfd wait{descriptor, POLLIN, 0};
  REQUIRE(::poll(&wait, 1, 20'000) == 1);
  const pid_t child = ::fork();
  if (child == 0) {
    node.run_ready();
    ::_exit(events == 0 && !node.descriptor() ? 0 : 1);
  }
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  run_until(node, descriptor, [&] { return events == 1; });
  must(node.publish("a"));  // the parent still hears of what comes
  run_until(node, descriptor, [&] { return events == 2; });
}

TEST_CASE("A nested loop does not spin, and its callbacks run afterwards") {
  auto node = must(Node::open());
  pollfd ready{must(node.descriptor()), POLLIN, 0};
  bool has_run = false;
  const auto inner = must(node.on("inner", [&](const Event&) { has_run = true; }));
  const auto outer = must(node.on("outer", [&](const Event&) {
    must(node.publish("inner"));
    CHECK(::poll(&ready, 1, 20'000) == 1);
    CHECK(eventually([&] {
      node.run_ready();
      return ::poll(&ready, 1, 0) == 0;
    }));
    CHECK_FALSE(has_run);
  }));
  must(node.publish("outer"));
  run_until(node, ready.fd, [&] { return has_run; });
}
