// Nodes in circumstances that nobody wishes for.
#include <atomic>
#include <future>
#include <latch>

#include "headrace/client.h"
#include "tests/system/node_support.h"
#include "tests/unit/transport/held_port.h"

using namespace headrace;
using namespace headrace::test;

namespace {

// Two nodes that begin at the same moment, each with the other as its seed.
std::pair<Node, Node> open_together() {
  const ReservedPort here;
  const ReservedPort there;
  std::latch both(2);
  const auto open = [&](const std::string& listen, const std::string& join) {
    both.arrive_and_wait();
    return Node::open({.listen = listen, .join = {join}, .beacon = false});
  };
  auto other = std::async(std::launch::async, open, there.endpoint(), here.endpoint());
  auto a = must(open(here.endpoint(), there.endpoint()));
  return {std::move(a), must(other.get())};
}

// Where a program stands still until it is told to go on.
struct Halt {
  void end() {
    over.change([](bool& yes) { yes = true; });
  }
  void wait() {
    while (!over.wait([](bool yes) { return yes; })) continue;
  }
  Slot<bool> over;
};

std::string state_of(const std::vector<Member>& members, const NodeId& id) {
  for (const auto& member : members) {
    if (member.id == id) return member.state;
  }
  return "unknown";
}

}  // namespace

TEST_CASE("two nodes that dial each other at the same moment hear each other, each time") {
  for (int round = 0; round < 200; ++round) {
    CAPTURE(round);
    auto [a, b] = open_together();
    Slot<std::size_t> heard;  // of the other
    const auto listen = [&heard](Node& node) {
      return must(node.on("hello", [&heard, self = node.id()](const Event& event) {
        if (event.node != self) heard.change([](auto& count) { ++count; });
      }));
    };
    const auto at_a = listen(a);
    const auto at_b = listen(b);
    for (auto* node : {&a, &b}) {
      REQUIRE(eventually([&] { return node->match_count("hello") == 2; }));
      CHECK(must(node->publish("hello")).dropped == 0);
    }
    REQUIRE(heard.wait([](auto count) { return count == 2; }));
  }
}

TEST_CASE(
    "a program that reads none of its events stays a member, and sees what is when it reads") {
  auto deaf = must(Node::open({.name = "deaf", .beacon = false}));
  Slot<std::string> last;
  const auto halt = std::make_shared<Halt>();
  std::atomic<int> read{0};
  const auto callback = [&last, &read, halt](const Event& event) {
    halt->wait();
    ++read;
    last.change([&](auto& text) { text = event.payload; });
  };
  const auto news = must(deaf.on("$sys.member.>", callback));
  const auto flood = must(deaf.on("flood", callback));
  const std::unique_ptr<Halt, void (*)(Halt*)> at_end(halt.get(), [](Halt* one) { one->end(); });
  auto client = must(Client::connect({.endpoint = deaf.endpoint()}));
  auto unread = must(client.subscribe("flood"));

  auto friendly =
      must(Node::open({.name = "friendly", .join = {deaf.endpoint()}, .beacon = false}));
  must(friendly.wait_ready(kLong));
  REQUIRE(eventually([&] { return friendly.match_count("flood") == 1; }));
  // Several times what all windows and queues on the way hold.
  constexpr int kFlood = 1'000;
  const Bytes payload(64 << 10, 'x');
  for (int i = 0; i < kFlood; ++i) must(friendly.publish("flood", {}, payload, Millis{1'000}));
  // More comings and goings than anybody reads of.
  std::vector<NodeId> gone;
  for (int i = 0; i < 20; ++i) {
    auto guest = must(Node::open({.join = {deaf.endpoint()}, .beacon = false}));
    gone.push_back(guest.id());
    REQUIRE(eventually([&] { return state_of(deaf.members(), guest.id()) == "alive"; }));
  }
  const auto right = [&] {
    const auto members = deaf.members();
    return state_of(members, friendly.id()) == "alive" &&
           std::all_of(gone.begin(), gone.end(),
                       [&](const auto& id) { return state_of(members, id) == "left"; });
  };
  CHECK(eventually(right));
  CHECK(state_of(friendly.members(), deaf.id()) == "alive");

  halt->end();
  REQUIRE(eventually([&] {
    must(friendly.publish("flood", {}, "the last", Millis{100}));
    return last.get() == "the last";
  }));
  CHECK(read < kFlood);  // or it was none
  CHECK(right());
  while (unread.next(Millis{0}).value()) continue;
  REQUIRE(eventually([&] {
    must(friendly.publish("flood", {}, "the last", Millis{100}));
    const auto event = must(unread.next(Millis{100}));
    return event && event->payload == "the last";
  }));
}
