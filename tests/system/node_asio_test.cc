// The operations for Boost.Asio.
// clang-format off
#include "headrace/asio_task.h"  // Comes first, because it includes what Boost 1.74 forgets.
// clang-format on

#include <boost/asio/bind_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#if BOOST_VERSION >= 107900
#include <boost/asio/bind_cancellation_slot.hpp>
#endif
#include <future>

#include "headrace/testing.h"
#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;
using boost::asio::bind_executor;

static_assert(asio::Host<headrace::testing::TestNode>);

TEST_CASE("Asio's handlers run on their executor, which waits for them") {
  const TemporaryDirectory directory;
  auto node = open_owner(directory);
  auto client = must(Client::connect({.endpoint = node.endpoint()}));
  const auto consumer = must(node.consume("work", [](RunningJob&) { return JobOutcome::ok(7); }));
  const auto echo =
      must(node.on("echo", [](const Event& event) { event.reply(event.params).value(); }));
  boost::asio::io_context io;
  const auto strand = boost::asio::make_strand(io);
  int successes = 0, failures = 0;
  const auto count = [&] {
    return bind_executor(strand, [&, move_only = std::make_unique<int>()](const auto& result) {
      CHECK(strand.running_in_this_thread());
      ++(result ? successes : failures);
    });
  };
  const auto job = must(asio::async_add(client, spec("work"), boost::asio::use_future).get());
  asio::async_result(job, std::chrono::hours::max(), count());
  asio::async_add_many(node, {spec("work")}, count());
  asio::async_add_workflow(client, Workflow{spec("work")}, count());
  asio::async_publish_durable(node, {.topic = "paid", .require = 0}, count());
  asio::async_request(client, "echo", {}, count());
  asio::async_add(node, spec("no..topic"), count());
  CHECK(successes + failures == 0);
  io.run();
  asio::async_close(node, kLong, count());
  io.restart();
  io.run();
  CHECK(successes == 6);
  CHECK(failures == 1);
}

TEST_CASE("A read that times out, is cancelled or loses its context takes no event") {
  auto node = must(Node::open());
  auto client = must(Client::connect({.endpoint = node.endpoint()}));
  std::optional events = GENERATE(false, true) ? must(node.subscribe("door"))
                                               : client::to_shared(must(client.subscribe("door")));
  std::vector<std::string> seen;
  const auto record = [&](const Result<ReceivedEvent>& event) {
    seen.emplace_back(event ? event->topic : std::string(code_name(event.error().code)));
  };
  {
    boost::asio::io_context destroyed;
    asio::async_next(*events, kLong, bind_executor(destroyed, record));
  }
  boost::asio::io_context io;
  const auto run = [&] {
    io.restart();
    io.run();
    return std::exchange(seen, {});
  };
  std::stop_source source;
  asio::async_next(*events, {std::chrono::hours::max(), source.get_token()},
                   bind_executor(io, record));
  asio::async_next(*events, Millis{10}, bind_executor(io, record));
  source.request_stop();
  CHECK(run() == std::vector<std::string>{"Closed", "Timeout"});
#if BOOST_VERSION >= 107900
  boost::asio::cancellation_signal signal;
  asio::async_next(*events, bind_executor(io, bind_cancellation_slot(signal.slot(), record)));
  signal.emit(boost::asio::cancellation_type::terminal);
  CHECK(run() == std::vector<std::string>{"Closed"});
#endif

  for (const char* topic : {"door.open", "door.shut"}) {
    asio::async_next(*events, bind_executor(io, record));
    must(node.publish(topic));
  }
  CHECK(run() == std::vector<std::string>{"door.open", "door.shut"});
  auto last = asio::async_next(*events, kLong, boost::asio::use_future);
  events.reset();
  CHECK(last.get().error().code == Code::kClosed);
}

TEST_CASE("A handler without an executor gets its result") {
  auto node = must(Node::open());
  const auto events = must(node.subscribe("door"));
  const auto code = std::make_shared<std::promise<Code>>();
  asio::async_next(events, Millis{10},
                   [code](const auto& event) { code->set_value(event.error().code); });
  CHECK(code->get_future().get() == Code::kTimeout);
}

TEST_CASE("An io_context that ends before the node destroys its open handlers") {
  const TemporaryDirectory directory;
  auto node = open_owner(directory);
  const auto job = must(node.jobs().add(spec("idle")));
  const auto calls = std::make_shared<int>(0);
  for (int round = 0; round < 20; ++round) {
    boost::asio::io_context io;
    const auto handler = bind_executor(io, [calls](const auto&) { ++*calls; });
    asio::async_result(job, handler);
    asio::async_add(node, spec("idle"), handler);
  }
  CHECK(calls.use_count() == 1);
  must(node.close());
  CHECK(*calls == 0);
}

namespace {

struct Depth {
  int depth = 0;
};
constexpr auto headrace_fields(const Depth* /*type*/) {
  return std::tuple{field("depth", &Depth::depth)};
}
constexpr Task<Depth, int> kDescend{"lab.descend", {.max_attempts = 1}};

template <typename F>
concept Subscribes = requires(Node& node, F callback) { node.subscribe("t", callback); };
static_assert(Subscribes<int (*)(const Event&)>);
static_assert(!Subscribes<boost::asio::awaitable<void> (*)(const Event&)>);

// A negative depth waits for a job that no worker takes.
boost::asio::awaitable<int> descend(Node& node, Depth args) {
  if (args.depth == 0) co_return 0;
  if (args.depth == 99) throw std::runtime_error("too deep");
  const JobSpec next = args.depth < 0 ? spec("idle") : kDescend.bind({args.depth - 1});
  const auto job = co_await asio::async_add(node, next, boost::asio::use_awaitable);
  const auto below = co_await asio::async_result(kDescend, job.value(), boost::asio::use_awaitable);
  co_return below.value() + 1;
}

}  // namespace

TEST_CASE("A coroutine runs a task, lends its place, and hands its job back at a shutdown") {
  headrace::testing::TestNode owner;
  must(owner.queues().declare("rig", {{"topics", "lab.>"}, {"concurrency", "1"}}, true, kLong));
  auto node = open_worker(owner);
  boost::asio::io_context io;
  const auto handler = [&node](Depth args) { return descend(node, args); };
  const auto worker = must(asio::consume(kDescend, node, io.get_executor(), handler));
  const auto loop = std::async(std::launch::async, [&io] { io.run(); });

  CHECK(kDescend.result(must(owner.jobs().add(kDescend.bind({3}))), kLong) == 3);
  const auto failed = must(must(owner.jobs().add(kDescend.bind({99}))).wait(kLong));
  CHECK(failed.state == JobState::kGivenUp);
  CHECK(failed.error == "the handler threw: too deep");

  const auto waiting = must(owner.jobs().add(kDescend.bind({-1})));
  CHECK(eventually([&] { return !must(owner.jobs().find({.topic = "idle"})).empty(); }));
  CHECK(node.close(kLong));
  CHECK(loop.wait_for(kLong) == std::future_status::ready);
  io.stop();
  CHECK(must(waiting.info()).state == JobState::kQueued);
}

namespace {

// Collects the text of a node's log.
class LogText final {
 public:
  Node open_worker_of(const Node& owner) {
    return must(Node::open({.join = {owner.endpoint()}, .note = [this](const NodeNote& note) {
                              const std::lock_guard lock(mutex_);
                              text_ += note.text;
                            }}));
  }
  bool has(const char* words) {
    const std::lock_guard lock(mutex_);
    return text_.find(words) != std::string::npos;
  }

 private:
  std::mutex mutex_;
  std::string text_;
};

}  // namespace

TEST_CASE("A child coroutine on another executor cannot lend the place, and the node says so") {
  headrace::testing::TestNode owner;
  must(owner.queues().declare("rig", {{"topics", "lab.>"}, {"concurrency", "1"}}, true, kLong));
  LogText log;
  auto node = log.open_worker_of(owner);
  boost::asio::io_context io;
  const auto handler = [&](Depth args) {
    return boost::asio::co_spawn(io, descend(node, args), boost::asio::use_awaitable);
  };
  const auto worker = must(asio::consume(kDescend, node, io.get_executor(), handler));
  const auto outer = must(owner.jobs().add(kDescend.bind({1})));
  CHECK(eventually([&] {
    io.run_for(Millis{10});
    return log.has("this_coro::executor");
  }));
  CHECK(log.has(outer.id().hex().c_str()));
  for (const auto& inner : must(owner.jobs().find({.state = JobState::kQueued})))
    must(owner.jobs().stop(inner.id));
  CHECK(eventually([&] {
    io.run_for(Millis{10});
    return is_terminal(must(outer.info()).state);
  }));
}

TEST_CASE("The execution context of a coroutine may be destroyed before its consumer") {
  headrace::testing::TestNode owner;
  LogText log;
  auto node = log.open_worker_of(owner);
  auto io = std::make_unique<boost::asio::io_context>();
  const auto handler = [&node](Depth args, RunningJob&) { return descend(node, args); };
  const auto worker = must(asio::consume(kDescend, node, io->get_executor(), handler));
  const auto waiting = must(node.jobs().add(kDescend.bind({-1})));
  CHECK(eventually([&] {
    io->poll();
    return !must(node.jobs().find({.topic = "idle"})).empty();
  }));
  io.reset();
  // The job pauses, because each further delivery is handed back too.
  CHECK(eventually([&] { return must(waiting.info()).state == JobState::kDelayed; }));
  CHECK(must(waiting.info()).error.empty());
  CHECK(eventually([&] { return log.has("context has been destroyed"); }));
}
