// Requests between whole nodes.
#include <string>
#include <thread>
#include <vector>

#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

TEST_CASE("nodes answer each other's requests, with payloads of megabytes too") {
  auto first = must(Node::open());
  auto second = must(Node::open({.join = {first.endpoint()}}));
  must(second.wait_ready(kLong));
  const auto registration = must(second.on("double", [](const Event& event) {
    const auto n = event.params.get<int>("n").value();
    static_cast<void>(event.reply({{"n", 2 * n}}, Bytes(event.payload) + Bytes(event.payload)));
  }));
  REQUIRE(eventually([&] { return first.match_count("double") == 1; }));
  for (const std::size_t size : {0U, 100U, 6U << 20}) {
    const auto reply = must(first.request("double", {{"n", 21}}, Bytes(size, 'x'), kLong));
    CHECK(reply.params.get<int>("n") == 42);
    CHECK(reply.payload.size() == 2 * size);
    CHECK(reply.node == second.id());
  }
  CHECK(first.request("nobody").error().code == Code::kNotFound);
  CHECK(must(first.request_all("double", {{"n", 1}}, {}, kLong)).size() == 1);
}

TEST_CASE("callbacks may ask, however many wait at a time") {
  auto node = must(Node::open());
  std::vector<Registration> registrations;
  constexpr int kDepth = 6;  // more than there are threads for callbacks
  for (int i = 0; i < kDepth; ++i) {
    registrations.push_back(must(node.on("step" + std::to_string(i), [&, i](const Event& event) {
      std::string answer = "end";
      if (i + 1 < kDepth) {
        const auto reply = node.request("step" + std::to_string(i + 1), {}, {}, kLong);
        answer = std::to_string(i) + " " + (reply ? reply->payload : reply.error().message);
      }
      static_cast<void>(event.reply({}, answer));
    })));
  }
  CHECK(must(node.request("step0", {}, {}, kLong)).payload == "0 1 2 3 4 end");
}

TEST_CASE("closing the node ends the wait for an answer") {
  const bool in_program = BothModes::choose();
  CHECK(eventually([&] {
    auto node = must(Node::open());
    const BothModes modes(node, in_program);
    Slot<bool> entered, leave;
    const auto registration = must(node.on("slow", [&](const Event&) {
      entered.change([](bool& is) { is = true; });
      leave.wait([](bool is) { return is; });
    }));
    Result<Reply> reply;
    std::thread asks([&] {
      reply = node.request("slow", {}, {}, kLong);
      leave.change([](bool& is) { is = true; });
    });
    REQUIRE(entered.wait([](bool is) { return is; }));
    const bool in_time = close_and_wait(node, Millis{0});
    asks.join();
    REQUIRE_FALSE(reply);
    CHECK(reply.error().code == Code::kClosed);
    return in_time;
  }));
}
