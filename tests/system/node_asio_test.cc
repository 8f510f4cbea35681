// The operations for Boost.Asio.
// clang-format off
#include "headrace/asio.h"  // Comes first, because it includes what Boost 1.74 forgets.
// clang-format on

#include <boost/asio/bind_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/strand.hpp>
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
  asio::async_publish_durable(node, {"paid"}, count());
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
