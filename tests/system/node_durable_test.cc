// Durable events in C++: between nodes, from clients, and from many threads.
#include <future>
#include <numeric>
#include <thread>

#include "headrace/client.h"
#include "tests/system/node_support.h"

namespace headrace::test {

TEST_CASE(
    "Durable events of several threads wait for a node that is away, each thread's in order") {
  const TemporaryDirectory shop_data, billing_data;
  auto shop = open_owner(shop_data);
  const NodeOptions options{
      .name = "billing", .data = billing_data.path(), .join = {shop.endpoint()}};
  std::array<std::vector<int>, 3> seen;
  std::atomic<int> handled{0}, stored{0};
  const auto bill = [&](const Event& event) {
    seen.at(*event.params.get<std::size_t>("thread")).push_back(*event.params.get<int>("n"));
    ++handled;
  };
  {
    auto billing = must(Node::open(options));
    const auto registration = must(billing.on("order", bill, {.durable = "bills"}));
    REQUIRE(eventually([&] { return shop.outbox().info("bills").has_value(); }));
  }
  std::vector<int> numbers(300);
  std::iota(numbers.begin(), numbers.end(), 0);
  std::vector<std::jthread> threads;
  for (std::size_t thread = 0; thread < seen.size(); ++thread) {
    threads.emplace_back([&, thread] {
      const auto done = [&](const Result<Stored>& one) {
        stored += one && one->destinations == 1 ? 1 : 0;
      };
      for (const int n : numbers)
        shop.publish_durable_async({"order.paid", {{"thread", thread}, {"n", n}}}, done).value();
    });
  }
  REQUIRE(eventually([&] { return stored == 900; }));
  auto billing = must(Node::open(options));
  const auto registration = must(billing.on("order", bill, {.durable = "bills"}));
  REQUIRE(eventually([&] { return handled == 900; }));
  for (const auto& of_thread : seen) CHECK(of_thread == numbers);
}

TEST_CASE("A client's transaction and what its job publishes are stored whole, and once") {
  const TemporaryDirectory directory;
  auto owner = open_owner(directory);
  auto worker = open_worker(owner);
  auto client = must(Client::connect({.endpoint = worker.endpoint()}));
  std::vector<std::string> topics;
  std::atomic<int> handled{0};
  const auto note = [&](const Event& event) {
    topics.emplace_back(event.topic);
    ++handled;
  };
  const auto registration = must(owner.on("order", note, {.durable = "bills"}));
  const auto consumer = must(worker.consume("work", [](RunningJob& job) {
    job.publish({"order.attempt" + std::to_string(job.attempt())}).value();
    return job.attempt() == 1 ? JobOutcome::fail("jam", Millis{0}) : JobOutcome::ok();
  }));
  {
    auto left = must(client.transaction());
    must(left.publish({"order.left"}));
    CHECK(owner.transaction().error().code == Code::kInvalid);
  }
  auto spoilt = must(client.transaction());
  must(spoilt.publish({"order.spoilt"}));
  CHECK_FALSE(spoilt.add(spec("no topic")));
  CHECK(spoilt.commit().error().code == Code::kInvalid);

  auto whole = must(client.transaction());
  const auto id =
      must(whole.publish({.topic = "order.paid", .payload = Bytes(600'000, 'x'), .require = 1}));
  const auto job = must(whole.add(spec("work")));
  CHECK(must(whole.commit()).jobs == std::vector{job});
  CHECK(whole.publish({"order.late"}).error().code == Code::kClosed);
  must(client.publish_durable({.topic = "order.paid", .id = id}));
  must(client.wait(job, kLong));
  must(client.publish_durable({"order.last"}));
  REQUIRE(eventually([&] { return handled >= 3; }));
  CHECK(topics == std::vector<std::string>{"order.paid", "order.attempt2", "order.last"});
}

TEST_CASE("Unregistering waits for a durable callback, and the next one goes on behind it") {
  const TemporaryDirectory directory;
  auto node = open_owner(directory);
  const BothModes modes(node);
  std::atomic<int> begun{0}, ended{0};
  const auto slow = [&](const Event&) {
    ++begun;
    std::this_thread::sleep_for(Millis{20});
    ++ended;
  };
  auto first = must(node.on("order", slow, {.durable = "bills"}));
  CHECK(node.on("order", slow, {.durable = "bills"}).error().code == Code::kInUse);
  must(node.publish("order.plain"));
  REQUIRE(eventually([&] { return ended == 1; }));
  for (int i = 0; i < 9; ++i) must(node.publish_durable({"order.paid"}));
  REQUIRE(eventually([&] { return begun > 1; }));
  CHECK(first.unregister());
  CHECK(begun == ended);
  CHECK_FALSE(first.unregister());
  const auto second = must(node.on("order", slow, {.durable = "bills"}));
  REQUIRE(eventually(
      [&] { return must(node.outbox().info("bills/inbox")).destinations.at(0).sent == 10; }));
  CHECK(ended == 10);
}

}  // namespace headrace::test
