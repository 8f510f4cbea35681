// How a client keeps, joins, encodes and repeats its calls, in virtual time.
#include "core/client/call_sender.h"

#include <catch2/catch.hpp>

#include "headrace/limits/clients.h"
#include "virtual_node.h"

namespace headrace::client::testing {
namespace {

struct Sending {
  CallTable calls;
  FrameWriter frames;
  Failover failover;
  CallSender sender{calls, frames, failover, JobId::from_halves(9, 0)};
  Completions ended;

  explicit Sending(const std::vector<std::string>& endpoints = {"a"},
                   const Greeting& node = single_disk(1))
      : failover(endpoints, "") {
    failover.on_online(kStart, node);
  }
  Begun begin(Request request) { return sender.begin(kStart, std::move(request), 1).value(); }
  std::vector<SentCall> adds() { return take_calls(frames.lane(wire::Lane::kData)); }
  std::vector<SentCall> others() { return take_calls(frames.lane(wire::Lane::kControl)); }
};

TEST_CASE("A call table counts each joined job, and gives the counts back") {
  CallTable calls;
  calls.open(kStart, 1, {.request = add_request(), .bytes = 10, .adders = {{}, {}, {}}});
  calls.open(kStart, 5, {{.call = call::WaitJob{}, .in_rounds = true}, 7});
  CHECK(calls.count() == 4);
  CHECK(calls.bytes() == 17);
  CHECK(calls.waits() == 1);
  CHECK(calls.adds().has(1));
  Completions ended;
  calls.fail_if([](std::uint64_t, const OpenCall&) { return Error{Code::kClosed, ""}; }, ended);
  CHECK(ended.size() == 2);
  CHECK(calls.count() + calls.bytes() + calls.waits() == 0);
  CHECK(calls.adds().empty());
}

TEST_CASE("A call is due a second after its patience, or at its deadline, and only once") {
  CallTable calls;
  calls.open(kStart, 1, {{call::ListMembers{}, kNever, Millis{500}}});
  calls.open(kStart, 2, {{call::ListMembers{}, at_ms(200)}});
  OpenCall& postponed = calls.open(kStart, 3, {{call::ListMembers{}}});
  calls.set_due(3, postponed, at_ms(9000));
  CHECK(calls.pop_due(at_ms(199)) == 0);
  CHECK(calls.pop_due(at_ms(1499)) == 2);
  CHECK(calls.pop_due(at_ms(1499)) == 0);
  CHECK(calls.pop_due(at_ms(1500)) == 1);
  CHECK(calls.next_due() == at_ms(9000));
}

TEST_CASE("A batch takes adds whose deadlines are within 5 ms, and has the latest deadline") {
  CHECK_FALSE(AddBatch::is_joinable(add_request(kNever, false)));
  AddBatch batch;
  batch.push(kStart, add_request(at_ms(100), true), 1, 0);
  CHECK_FALSE(batch.accepts(add_request(at_ms(99), true)));
  CHECK_FALSE(batch.accepts(add_request(at_ms(106), true)));
  REQUIRE(batch.accepts(add_request(at_ms(105), true)));
  batch.push(kStart, add_request(at_ms(105), true), 2, 0);
  const OpenCall call = batch.take();
  CHECK(call.request.deadline.at() == at_ms(105));
  CHECK(call.adders.size() == 2);
  CHECK(call.bytes == 3);
  CHECK(batch.send_at() == kNever);
}

TEST_CASE("A batch waits for more adds only while many adds are unanswered") {
  AddBatch batch;
  batch.push(kStart, add_request(kNever, true), 1, 64);
  CHECK_FALSE(batch.is_due(kStart, 64));
  CHECK(batch.is_due(kStart, 63));
  CHECK(batch.is_due(at_ms(1), 64));
}

TEST_CASE("Calls are addressed to the node, and a hello to whoever is there") {
  FrameWriter frames;
  frames.address_to(single_disk(1));
  call::Any members(call::ListMembers{});
  frames.write_hello(1, {});
  frames.write(2, members);
  const auto sent = take_calls(frames.lane(wire::Lane::kControl));
  REQUIRE(sent.size() == 2);
  CHECK(sent[0].receiver.is_zero());
  CHECK(sent[1].receiver == id_of(1));
}

TEST_CASE("Unanswered adds are repeated after a second, in order and with their IDs") {
  Sending client;
  const auto first = client.begin(add_request()).number;
  client.begin(add_request());
  const auto sent = client.adds();
  CHECK_FALSE(client.sender.tick(at_ms(999), client.ended));
  CHECK(client.adds().empty());
  CHECK(client.sender.tick(at_ms(1000), client.ended));
  const auto again = client.adds();
  REQUIRE(again.size() == 2);
  CHECK_FALSE(sent.at(0).add.repeat);
  CHECK(again[0].add.repeat);
  CHECK(again[1].add.follows == first);
  CHECK(again[0].add.jobs.at(0).id == JobId::from_halves(9, 1));
  CHECK(again[1].add.jobs.at(0).id == sent.at(1).add.jobs.at(0).id);
}

TEST_CASE("With several endpoints, even the first try of a forwarded add counts as a repeat") {
  Sending client({"a", "b"}, set_host(1));
  client.begin(add_request());
  CHECK(client.adds().at(0).add.repeat);
}

TEST_CASE("An event is not repeated, and no call is while a large answer arrives") {
  Sending client;
  client.begin({call::Publish{"topic"}, at_ms(2500)});
  client.begin({call::ListMembers{}});
  client.adds();
  client.others();
  client.sender.on_piece(at_ms(500));
  client.sender.tick(at_ms(1000), client.ended);
  CHECK(client.others().empty());
  client.sender.tick(at_ms(2000), client.ended);
  CHECK(client.adds().size() + client.others().size() == 1);
  client.sender.tick(at_ms(2500), client.ended);
  CHECK(error_of(client.ended.at(0)).code == Code::kOutcomeUnknown);
}

TEST_CASE("Joined adds share one call, and the error of each add names its own job") {
  Sending client;
  std::vector<std::string> errors;
  for (int i = 0; i < 3; ++i) {
    Request request = add_request(at_ms(100), true);
    request.done = [&](const Result<Answer>& answer) { errors.push_back(answer.error().message); };
    const bool needs_tick = client.begin(std::move(request)).needs_tick;
    CHECK(needs_tick == (i == 0));
  }
  client.sender.tick(kStart, client.ended);
  CHECK(client.adds().at(0).add.jobs.size() == 3);
  client.sender.tick(at_ms(100), client.ended);
  client.ended.at(0).deliver(
      {}, [](const Request::Done& done, Result<Answer> answer) { done(std::move(answer)); });
  REQUIRE(errors.size() == 3);
  for (std::size_t i = 0; i < 3; ++i)
    CHECK_THAT(errors[i], Catch::Contains(JobId::from_halves(9, i + 1).hex()));
}

TEST_CASE("A client has room up to its limit of calls, and always for one call") {
  Sending client;
  CHECK(client.sender.has_room(limits::kClientCallBytes + 1));
  for (std::size_t i = 1; i < limits::kClientCalls; ++i) client.begin(add_request(kNever, true));
  CHECK(client.sender.has_room(1));
  CHECK_FALSE(client.sender.has_room(limits::kClientCallBytes));
  client.begin(add_request(kNever, true));
  CHECK_FALSE(client.sender.has_room(1));
}

TEST_CASE("A wait begins a new round after a pause, and a cancelled wait ends at the node") {
  Sending client;
  const auto number = client.begin({.call = call::WaitJob{}, .in_rounds = true}).number;
  client.others();
  const wire::AnswerMessage unreachable{number, std::uint8_t(Code::kUnreachable), "", {}};
  client.sender.on_answer({kStart}, unreachable, {}, client.ended);
  CHECK(client.sender.next_timer() == at_ms(100));
  client.sender.tick(at_ms(100), client.ended);
  CHECK(client.others().size() == 1);
  CHECK(client.sender.cancel(number));
  CHECK(client.others().size() == 1);
  CHECK_FALSE(client.sender.cancel(number));
  CHECK(client.ended.empty());
}

}  // namespace
}  // namespace headrace::client::testing
