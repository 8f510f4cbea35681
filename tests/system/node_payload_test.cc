// The largest payloads of events, between whole nodes and through clients.
#include <algorithm>
#include <string>
#include <vector>

#include "headrace/client.h"
#include "headrace/limits/messages.h"
#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

namespace {

// No two pieces are alike.
Bytes numbered(std::size_t size) {
  Bytes bytes;
  bytes.reserve(size + 8);
  for (std::uint64_t i = 0; bytes.size() < size; ++i) {
    bytes.append(reinterpret_cast<const char*>(&i), sizeof i);
  }
  bytes.resize(size);
  return bytes;
}

}  // namespace

TEST_CASE("the largest payloads cross whole between nodes, and small events beside them") {
  NodeOptions options;
  options.unix_sockets = options.shared_memory = GENERATE(true, false);
  auto first = must(Node::open(options));
  options.join = {first.endpoint()};
  auto second = must(Node::open(options));
  must(second.wait_ready(kLong));
  const auto payload = numbered(limits::kEventPayloadBytes);
  Slot<std::vector<std::string>> heard;
  const auto registration = must(second.on("*", [&](const Event& event) {
    const auto what = event.payload == payload ? "whole" : std::string(event.payload);
    heard.change([&](auto& all) { all.push_back(std::string(event.topic) + " " + what); });
  }));
  REQUIRE(eventually([&] { return first.match_count("large") == 1; }));
  CHECK(must(first.publish("large", {}, payload)).dropped == 0);
  CHECK(must(first.publish("small", {}, "1")).dropped == 0);
  CHECK(must(first.publish("large", {}, "2")).dropped == 0);
  REQUIRE(heard.wait([](const auto& all) { return all.size() == 3; }));
  const auto all = heard.get();
  const auto large = std::find(all.begin(), all.end(), "large whole");
  const auto behind = std::find(all.begin(), all.end(), "large 2");
  REQUIRE(behind != all.end());
  CHECK(large < behind);
  CHECK(std::count(all.begin(), all.end(), "small 1") == 1);
  CHECK(first.publish("large", {}, payload + "x").error().code == Code::kInvalid);
}

TEST_CASE("clients publish and hear payloads as large as nodes do") {
  auto node = must(Node::open());
  auto publisher = must(Client::connect({.endpoint = node.endpoint(), .timeout = kTransfer}));
  auto subscriber = must(Client::connect({.endpoint = node.endpoint(), .timeout = kTransfer}));
  auto subscription = must(subscriber.subscribe("large", {}, kTransfer));
  const auto payload = numbered(limits::kEventPayloadBytes);
  CHECK(must(publisher.publish("large", {}, payload, kTransfer)).destinations == 1);
  const auto event = must(subscription.next(kTransfer));
  REQUIRE(event);
  CHECK((event->payload == payload));
  CHECK(publisher.publish("large", {}, payload + "x").error().code == Code::kInvalid);
}
