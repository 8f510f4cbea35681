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

bool is_aligned_and_whole(BytesView payload) {
  return reinterpret_cast<std::uintptr_t>(payload.data()) % 8 == 0 && payload.size() >= 4096 &&
         payload == numbered(payload.size());
}

// Calls `send(topic, payload)` with misaligned payloads, and topics of different lengths.
void with_odd_payloads(const auto& send) {
  for (const std::size_t size : {4096U, 4097U, 40'001U, 300'001U}) {
    const auto shifted = ' ' + numbered(size);
    for (const char* topic : {"t.a", "t.ab", "t.abcd"}) send(topic, BytesView(shifted).substr(1));
  }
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

TEST_CASE("Large payloads of events, requests and replies are aligned on every path") {
  const std::string path = GENERATE("local", "tcp", "unix", "shared");
  CAPTURE(path);
  std::atomic<int> wrong{0};
  const auto inspect = [&](const Event& event) {
    if (!is_aligned_and_whole(event.payload) || !is_aligned_and_whole(event.view().bytes())) ++wrong;
    return true;
  };
  NodeOptions options;
  options.unix_sockets = path != "tcp";
  options.shared_memory = path == "shared";
  auto sender = must(Node::open(options));
  options.join = {sender.endpoint()};
  auto other = must(Node::open(options));
  Node& receiver = path == "local" ? sender : other;
  must(sender.offer_evaluator("e", [&](const Event& event, const auto&) { return inspect(event); }));
  auto client = must(Client::connect({.endpoint = receiver.endpoint(), .timeout = kLong}));
  auto remote = must(client.subscribe("t", {.evaluator = {"e"}}, kLong));
  must(sender.wait_listener("t", kLong));
  auto copies = must(receiver.subscribe("t", {.evaluate = inspect}));
  auto views = must(receiver.subscribe("t", {.zero_copy = true}));
  const auto echo = must(receiver.subscribe("t", [&](const Event& event) {
    if (inspect(event) && event.is_request()) event.reply({}, event.payload).value();
  }));
  // Once the sender knows the last registration, it knows all of them.
  const auto last = must(receiver.subscribe("last"));
  must(sender.wait_listener("last", kLong));
  with_odd_payloads([&](const char* topic, BytesView payload) {
    must(sender.publish(topic, {}, payload, kLong));
    CHECK(is_aligned_and_whole(must(sender.request(topic, {}, payload, kLong)).payload));
    for (int i = 0; i < 2; ++i) {
      CHECK(is_aligned_and_whole(must(copies.next(kLong)).value().bytes()));
      CHECK(is_aligned_and_whole(must(views.next(kLong)).value().bytes()));
      CHECK(is_aligned_and_whole(must(remote.next(kLong)).value().bytes()));
    }
  });
  CHECK(wrong == 0);
}

TEST_CASE("Large payloads of durable events and jobs are aligned") {
  const TemporaryDirectory directory;
  std::atomic<int> right{0};
  auto owner = open_owner(directory);
  auto worker = open_worker(owner);
  const auto inspect = [&](BytesView payload) { right += is_aligned_and_whole(payload) ? 1 : 0; };
  const auto registration =
      must(owner.on("t", [&](const Event& event) { inspect(event.payload); }, {.durable = "d"}));
  const auto consumer = must(worker.consume("t.*", [&](RunningJob& job) {
    inspect(job.payload());
    return JobOutcome::ok();
  }));
  int sent = 0;
  with_odd_payloads([&](const char* topic, BytesView payload) {
    must(owner.publish_durable({topic, {}, Bytes(payload)}));
    auto job = spec(topic);
    job.payload = payload;
    REQUIRE(owner.jobs().add(job));
    sent += 2;
  });
  CHECK(eventually([&] { return right == sent; }));
}
