// The calls that never block, on an owner, on a node without a store and on a client.
#include "headrace/client.h"
#include "headrace/limits.h"
#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

namespace {

// Begins a call, and returns what its `done` has received.
template <typename T, typename Begin>
Result<T> completed(const Begin& begin) {
  const auto results = std::make_shared<Slot<std::vector<Result<T>>>>();
  must(begin(Completion<T>([results](const Result<T>& result) {
    results->change([&](auto& all) { all.push_back(result); });
  })));
  REQUIRE(eventually([&] { return results.use_count() == 1; }));  // No further call can come.
  REQUIRE(results->get().size() == 1);
  return results->get().front();
}

// An owner that runs the jobs at "work", answers "echo" and never answers "silent".
struct AsyncOwner {
  TemporaryDirectory directory;
  Node node = open_owner(directory);
  Consumer consumer = must(node.consume("work", [](RunningJob&) { return JobOutcome::ok(7); }));
  Registration echo =
      must(node.on("echo", [](const Event& event) { event.reply(event.params).value(); }));
  Subscription silent = must(node.subscribe("silent", OnOptions{.requests = true}));

  // Calls `test(host, jobs, close)` for one kind of caller.
  template <typename Test>
  void with_each_caller(const Test& test) {
    const int kind = GENERATE(0, 1, 2);
    CAPTURE(kind);
    if (kind == 0) return test(node, node.jobs(), [&] { close_and_wait(node, Millis{0}); });
    if (kind == 1) {
      auto worker = open_worker(node);
      const BothModes modes(worker, true);
      must(worker.wait_listener("silent", kLong));
      return test(worker, worker.jobs(), [&] { close_and_wait(worker, Millis{0}); });
    }
    std::optional client = must(Client::connect({.endpoint = node.endpoint()}));
    test(*client, *client, [&] { client.reset(); });
  }
};

}  // namespace

TEST_CASE("Each call that never blocks completes once, with what its blocking form returns") {
  AsyncOwner().with_each_caller([](auto& host, auto& jobs, const auto&) {
    const auto job = must(
        completed<JobHandle>([&](const auto& done) { return jobs.try_add(spec("work"), done); }));
    for (const Millis timeout : {kForever, kLong, Millis{0}})
      CHECK(must(completed<Value>(
                [&](const auto& done) { return job.try_result(done, timeout); })) == Value(7));
    CHECK(must(completed<JobInfo>([&](const auto& done) { return job.try_info(done); })).id ==
          job.id());
    for (const std::size_t count : {0U, 3U}) {
      const auto add = [&](const auto& done) {
        return jobs.try_add_many(std::vector(count, spec("work")), done);
      };
      CHECK(must(completed<std::vector<JobHandle>>(add)).size() == count);
    }
    const Workflow workflow{spec("work"), {Workflow{spec("work")}}};
    const auto root = completed<JobHandle>(
        [&](const auto& done) { return jobs.try_add_workflow(workflow, done); });
    CHECK(must(must(root).result(kLong)) == Value(7));
    CHECK(completed<Stored>([&](const auto& done) {
      return host.try_publish_durable({.topic = "paid", .require = 0}, done);
    }));
    const ParamSet params{{"n", 1}};
    const auto reply = completed<Reply>(
        [&](const auto& done) { return host.request_async("echo", params, {}, done, kLong); });
    CHECK(must(reply).params == params);

    CHECK(jobs.try_add(spec("work"), nullptr).error().code == Code::kInvalid);
    CHECK(job.try_result(nullptr).error().code == Code::kInvalid);
  });
}

TEST_CASE("A wait completes at its timeout, and after a stop before or during the wait") {
  AsyncOwner().with_each_caller([](auto& host, auto& jobs, const auto&) {
    const auto job = must(
        completed<JobHandle>([&](const auto& done) { return jobs.try_add(spec("idle"), done); }));
    const auto late =
        completed<Value>([&](const auto& done) { return job.try_result(done, Millis{30}); });
    CHECK(late.error().code == Code::kTimeout);
    for (const int delay : {-1, 0, 30}) {
      const auto stopped = [delay](const auto& begin) {
        return [=](const auto& done) {
          std::stop_source source;
          if (delay < 0) source.request_stop();
          auto begun = begin(done, source.get_token());
          std::this_thread::sleep_for(Millis{delay});
          source.request_stop();
          return begun;
        };
      };
      const auto wait = [&](const auto& done, const auto& stop) {
        return job.try_result(done, {}, stop);
      };
      const auto ask = [&](const auto& done, const auto& stop) {
        return host.request_async("silent", {}, {}, done, kTransfer, stop);
      };
      CHECK(completed<Value>(stopped(wait)).error().code == Code::kClosed);
      CHECK(completed<Reply>(stopped(ask)).error().code == Code::kClosed);
    }
  });
}

TEST_CASE("Each wait completes exactly once when stops race with the close") {
  AsyncOwner().with_each_caller([](auto& host, auto& jobs, const auto& close) {
    const auto job = must(
        completed<JobHandle>([&](const auto& done) { return jobs.try_add(spec("idle"), done); }));
    std::vector<std::stop_source> sources(400);
    std::vector<std::atomic<int>> calls(sources.size());
    for (std::size_t i = 0; i < sources.size(); ++i) {
      const auto done = [&calls, i](const auto&) { ++calls[i]; };
      const auto stop = sources[i].get_token();
      must(i % 2 == 0 ? job.try_result(done, {}, stop)
                      : host.request_async("silent", {}, {}, done, kTransfer, stop));
    }
    const std::jthread stops([&] {
      for (auto& source : sources) {
        source.request_stop();
        std::this_thread::sleep_for(Micros{20});
      }
    });
    close();
    CHECK(std::ranges::all_of(calls, [](const auto& count) { return count == 1; }));
  });
}

TEST_CASE("A handle can be made from an ID without blocking") {
  AsyncOwner owner;
  auto client = must(Client::connect({.endpoint = owner.node.endpoint()}));
  const auto id = must(client.add(spec("work")));
  CHECK(must(client.handle(id).result(kLong)) == Value(7));
  CHECK(client.handle(JobId::from_halves(1, 2)).info().error().code == Code::kNotFound);
  const auto found = completed<JobHandle>(
      [&](const auto& done) { return owner.node.jobs().try_handle(id, done); });
  CHECK(must(found).level() == Level::kDisk);
}

TEST_CASE("A callback adds without blocking, also during the drain, and gets kFull at the limit") {
  const TemporaryDirectory directory;
  auto node = open_owner(directory);
  static_cast<void>(must(node.descriptor()));
  const auto job = must(node.jobs().add(spec("idle")));
  std::size_t begun = 0, ended = 0, stored = 0;
  const auto done = [&](const auto& result) { stored += result ? 1U : 0U; };
  const auto registration = must(node.on("order", [&](const Event&) {
    CHECK(node.jobs().add_async(spec("invoice"), done));
    CHECK(node.publish_durable_async({.topic = "paid", .require = 0}, done));
    while (job.try_info([&](const auto&) { ++ended; })) ++begun;
    CHECK(node.jobs().try_add(spec("invoice"), done).error().code == Code::kFull);
    CHECK(node.jobs().add_async(spec("invoice"), done).error().code == Code::kFull);
  }));
  must(node.publish("order"));
  must(node.close(kTransfer));
  CHECK(stored == 2);
  CHECK(begun + stored == limits::kPendingCalls);
  CHECK(ended == begun);
}

TEST_CASE("In its own `done`, a client's add_async() gets kFull at the limit instead of waiting") {
  const AsyncOwner owner;
  auto client = must(Client::connect({.endpoint = owner.node.endpoint()}));
  JobSpec large = spec("idle");
  large.payload = Bytes(limits::kClientCallBytes / 8, 'x');
  const auto last = completed<void>([&](const auto& done) {
    return client.add_async(spec("idle"), [&, done](const Result<JobId>&) {
      const auto ignore = [](const Result<JobId>&) {};
      Result<void> begun;
      while (begun) begun = client.add_async(large, ignore, kTransfer);
      done(begun);
    });
  });
  CHECK(last.error().code == Code::kFull);
}

TEST_CASE("The subscription of a client closes at its count") {
  auto node = must(Node::open());
  auto client = must(Client::connect({.endpoint = node.endpoint(), .timeout = kLong}));
  auto events = must(client.subscribe("a", {.count = 2}, kLong));
  for (int i = 0; i < 3; ++i) must(node.publish("a"));
  for (int i = 0; i < 2; ++i) CHECK(must(events.next(kLong)));
  const auto last = events.next(kLong);
  CHECK((!last && last.error().code == Code::kClosed));
}

TEST_CASE("A negative timeout and a `done` that throws leave the caller usable") {
  AsyncOwner().with_each_caller([](auto& host, auto& jobs, const auto&) {
    const auto ask = [&](const auto& done) {
      return host.request_async("silent", {}, {}, done, -kLong);
    };
    CHECK_FALSE(completed<Reply>(ask));
    must(jobs.try_add(spec("work"), [](const auto&) { throw 1; }));
    CHECK(completed<JobHandle>([&](const auto& done) { return jobs.try_add(spec("work"), done); }));
  });
}

TEST_CASE("An owner forgets the waits that another node has cancelled or timed out") {
  const AsyncOwner owner;
  auto worker = open_worker(owner.node);
  const auto pending = [&] {
    const auto metrics = must(owner.node.metrics());
    return std::ranges::find(metrics, "headrace_calls_pending", &Metric::name)->value;
  };
  const bool cancels = GENERATE(true, false);
  std::stop_source source;
  const auto jobs = must(worker.jobs().add_many(std::vector(20, spec("idle"))));
  const auto held = std::make_shared<int>();  // Each open wait has a copy.
  // On a busy machine, the waits can time out before the test has seen them at the owner.
  REQUIRE(eventually([&] {
    if (held.use_count() > 1) return pending() > 10;
    const Millis timeout = cancels ? kForever : Millis{500};
    for (const auto& job : jobs)
      must(job.try_result([held](const auto&) {}, timeout, source.get_token()));
    return false;
  }));
  const auto before = std::chrono::steady_clock::now();
  if (cancels) source.request_stop();
  REQUIRE(eventually([&] { return pending() < 10; }));
  CHECK(std::chrono::steady_clock::now() - before < Millis{10'000});  // Shorter than a round.
}
