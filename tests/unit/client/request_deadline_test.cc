// A client's request carries its deadline by the clock of its node.
#include <catch2/catch.hpp>

#include "core/base/reason.h"
#include "core/client/session.h"
#include "virtual_node.h"

namespace headrace::client::testing {
namespace {

struct Requester {
  Session session{{{"a"}, "", "", "", Millis{5000}, JobId::from_halves(9, 0)}};
  Actions out;

  // The node's clock shows 1 s at kStart.
  Requester() { session.go_online(kStart, node_at(1000), out); }

  static Greeting node_at(std::uint64_t millis) {
    Greeting node = single_disk(1);
    node.clock = millis * 1000;
    return node;
  }
  // With a timeout of 2 s.
  std::uint64_t request(Millis::rep millis) {
    Request request{call::Publish{.topic = "ask", .answers = call::Publish::Answers::kFirst}};
    request.replies_until = at_ms(millis + 2000);
    return session.begin(at_ms(millis), std::move(request), 1).value().number;
  }
  void answer_hello(Millis::rep millis, std::uint64_t node_millis) {
    const auto hellos = take_calls(session.lane(wire::Lane::kControl));
    REQUIRE(hellos.size() == 1);
    session.on_frame({at_ms(millis)},
                     answer_frame(id_of(1), hellos[0].number, node_at(node_millis)), out);
  }
  void refuse(Millis::rep millis, std::uint64_t number) {
    Bytes message;
    encode(
        message,
        wire::AnswerMessage{
            number, static_cast<std::uint8_t>(Code::kTimeout), "late", {}, Reason::kArrivedLate});
    wire::FrameBuilder frame({.sender = id_of(1)});
    frame.append(message);
    session.on_frame({at_ms(millis)}, frame.take(), out);
  }
  // Of the events that have been sent, in milliseconds.
  std::vector<std::uint64_t> take_deadlines() {
    std::vector<std::uint64_t> deadlines;
    for (const auto& sent : take_calls(session.lane(wire::Lane::kData)))
      deadlines.push_back(sent.event.deadline / 1000);
    return deadlines;
  }
};

TEST_CASE("After a long silence, a request and later events wait for the node's clock") {
  Requester client;
  client.request(500);
  CHECK(client.take_deadlines() == std::vector<std::uint64_t>{3500});
  client.request(60'000);
  REQUIRE(client.session.begin(at_ms(60'000), {call::Publish{"event"}}, 1));
  CHECK(client.take_deadlines().empty());
  client.answer_hello(60'000, 61'050);  // The node's clock has gained 50 ms.
  CHECK(client.take_deadlines() == std::vector<std::uint64_t>{63'050, 0});
}

TEST_CASE("A delayed greeting does not shorten the timeouts of requests") {
  Requester client;
  client.request(60'000);
  client.answer_hello(61'500, 61'000);
  CHECK(client.take_deadlines() == std::vector<std::uint64_t>{63'000});
}

TEST_CASE("A request that the node takes for late is sent again only before its timeout") {
  Requester client;
  const auto number = client.request(0);
  client.take_deadlines();
  client.refuse(10, number);  // This machine has been suspended for 100 s.
  client.answer_hello(10, 101'010);
  CHECK(client.take_deadlines() == std::vector<std::uint64_t>{103'000});
  CHECK(client.out.completions.empty());
  client.refuse(2000, number);
  REQUIRE(client.out.completions.size() == 1);
  CHECK(error_of(client.out.completions[0]).code == Code::kTimeout);
}

}  // namespace
}  // namespace headrace::client::testing
