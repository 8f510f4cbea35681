// What happens to a client's calls when its connection or its node changes, in virtual time.
#include "core/client/session.h"

#include <catch2/catch.hpp>
#include <set>

#include "core/base/reason.h"
#include "core/wire/member.h"
#include "virtual_node.h"

namespace headrace::client::testing {
namespace {

struct Driver {
  Session session;
  Actions out;
  MonoTime time = kStart;
  TransferWatch::Counts counts;

  explicit Driver(std::vector<std::string> endpoints = {"a", "b"}, const char* owner = "")
      : session({std::move(endpoints), "", owner, "", Millis{5000}, JobId::from_halves(9, 0)}) {}

  void connect() {
    if (out.greeting) session.go_online(kStart, *std::exchange(out.greeting, std::nullopt), out);
  }
  void move_to(std::size_t endpoint, const Greeting& node) {
    session.move_to(kStart, {endpoint, node}, out);
    connect();
  }
  // The node answers the hello of a tick.
  void greet(Millis::rep millis, const Greeting& node) {
    session.tick(at_ms(millis), out);
    const auto sent = others();
    const auto hello = std::ranges::find(sent, call::Hello::kKind, &SentCall::kind);
    REQUIRE(hello != sent.end());
    adds();
    session.on_frame({at_ms(millis)}, answer_frame(node.id, hello->number, node), out);
    connect();
  }
  // Lets time pass while 2 Mbit/s leave, arrive, or neither.
  enum class Link : std::uint8_t { kIdle, kSends, kBlocked, kReceives };
  void pass(Millis::rep millis, Link link) {
    for (const auto end = time + Millis{millis}; time < end;) {
      time += TransferWatch::kSampleEvery;
      if (link == Link::kReceives) counts.received += 62'500;
      counts.acknowledged = counts.acknowledged.value_or(0) + (link == Link::kSends ? 62'500 : 0);
      if (link != Link::kSends && link != Link::kBlocked) counts.acknowledged.reset();
      session.on_counts(time, counts);
      session.tick(time, out);
      session.choose_node(time, {}, out);
    }
  }
  std::uint64_t begin(Request request) {
    return session.begin(kStart, std::move(request), 1).value().number;
  }
  std::vector<SentCall> adds() { return take_calls(session.lane(wire::Lane::kData)); }
  std::vector<SentCall> others() { return take_calls(session.lane(wire::Lane::kControl)); }
};

TEST_CASE("A session completes a call once, and only with an answer from its own node") {
  Driver client;
  client.move_to(0, single_disk(1));
  const auto number = client.begin({call::ListMembers{}});
  const auto answer_from = [&](std::uint64_t node) {
    client.session.on_frame({kStart}, answer_frame(id_of(node), number, std::vector<Member>{}),
                            client.out);
    return client.out.completions.size();
  };
  CHECK(answer_from(2) == 0);
  CHECK(answer_from(1) == 1);
  CHECK(answer_from(1) == 1);
}

TEST_CASE("An add is repeated only after its copy has left, and a blocked lane starts a search") {
  Driver client;
  client.move_to(0, set_host(1));
  client.begin(add_request());
  CHECK(client.adds().size() == 1);
  client.pass(60'000, Driver::Link::kSends);
  CHECK_FALSE(client.out.search);
  client.pass(5000, Driver::Link::kBlocked);
  CHECK(client.out.search);
  CHECK(client.adds().empty());
  client.pass(2000, Driver::Link::kIdle);
  CHECK(client.adds().size() == 1);
}

TEST_CASE("A new add waits until the copy of an add that has timed out has left") {
  Driver client;
  client.move_to(0, single_disk(1));
  client.begin(add_request(at_ms(2000)));
  client.pass(2000, Driver::Link::kSends);
  CHECK(client.adds().size() == 1);
  client.begin(add_request());
  client.pass(10'000, Driver::Link::kSends);
  CHECK(client.adds().empty());
  SECTION("The backlog is empty") { client.pass(250, Driver::Link::kIdle); }
  SECTION("The backlog stalls") { client.pass(10'000, Driver::Link::kBlocked); }
  SECTION("The backlog never ends") { client.pass(110'000, Driver::Link::kSends); }
  SECTION("A later call is answered") {
    const auto event = client.begin({call::Publish{"topic"}});
    client.adds();
    client.session.on_frame({client.time}, answer_frame(id_of(1), event, Bytes{}), client.out);
    client.pass(250, Driver::Link::kSends);
  }
  CHECK(client.adds().size() == 1);
}

TEST_CASE("An add that a node refuses for its demand waits for a node with the demanded owner") {
  Driver client({"a", "b"}, "n100");
  client.move_to(0, set_host(1));
  const auto number = client.begin(add_request(at_ms(5000)));
  CHECK(client.adds().at(0).add.label.owner == id_of(100));
  const bool was_repeated = GENERATE(false, true);
  if (was_repeated) client.pass(1000, Driver::Link::kIdle);
  client.others();
  wire::AnswerMessage refusal{number, static_cast<std::uint8_t>(Code::kUnreachable), "no", {}};
  refusal.reason = Reason::kOtherOwner;
  Bytes message;
  encode(message, refusal);
  wire::FrameBuilder frame({.sender = id_of(1)});
  frame.append(message);
  client.session.on_frame({client.time}, frame.take(), client.out);
  client.greet(was_repeated ? 2000 : 0, single_disk(1));
  SECTION("Another node has that owner") {
    client.move_to(1, set_host(2));
    CHECK(client.adds().at(0).add.label.owner == id_of(100));
    CHECK(client.out.completions.empty());
  }
  SECTION("No node has that owner") {
    client.session.tick(at_ms(5000), client.out);
    CHECK(error_of(client.out.completions.at(0)).code ==
          (was_repeated ? Code::kOutcomeUnknown : Code::kUnreachable));
  }
}

TEST_CASE("An add is repeated despite a backlog if a later call has been answered") {
  Driver client;
  client.move_to(0, single_disk(1));
  client.begin(add_request());
  const auto event = client.begin({call::Publish{"topic"}});
  client.adds();
  client.session.on_frame({kStart}, answer_frame(id_of(1), event, Bytes{}), client.out);
  client.pass(1000, Driver::Link::kSends);
  CHECK(client.adds().size() == 1);
}

TEST_CASE("While bytes arrive, a call is repeated only after a greeting has overtaken its answer") {
  Driver client;
  client.move_to(0, set_host(1));
  const auto number = client.begin({call::GetJob{}});
  std::vector<SentCall> sent = client.others();
  for (int second = 0; second < 60; ++second) {
    client.pass(1000, Driver::Link::kReceives);
    sent = client.others();
    REQUIRE(std::ranges::count(sent, number, &SentCall::number) == 0);
  }
  CHECK_FALSE(client.out.search);
  client.session.on_frame({client.time}, answer_frame(id_of(1), sent.at(0).number, set_host(1)),
                          client.out);
  client.session.tick(client.time + Millis{100}, client.out);
  CHECK(client.others().at(0).number == number);
}

TEST_CASE("An internal deadline counts from the last progress, and the user's timeout does not") {
  Driver client;
  client.move_to(0, single_disk(1));
  Request request = add_request(at_ms(5000), GENERATE(false, true));
  const auto link = GENERATE(Driver::Link::kSends, Driver::Link::kReceives);
  client.begin(request);
  request.deadline = Deadline::from_progress(at_ms(0), Millis{5000});
  client.begin(request);
  client.pass(5000, link);
  CHECK(client.out.completions.size() == 1);
  client.pass(60'000, link);
  client.pass(4750, Driver::Link::kBlocked);
  CHECK(client.out.completions.size() == 1);
  client.pass(250, Driver::Link::kBlocked);
  CHECK(client.out.completions.size() == 2);
}

TEST_CASE("An internal deadline allows for connecting, and for progress beyond the node") {
  Driver client;
  client.move_to(0, single_disk(1));
  client.session.set_time_to_connect(Millis{3000});
  Request request{call::GetJob{}, at_ms(5000)};
  client.begin(request);
  request.deadline = Deadline::from_progress(at_ms(0), Millis{5000});
  const auto number = client.begin(request);
  client.pass(7000, Driver::Link::kIdle);
  Bytes message;
  encode(message, wire::WaitCause{number, {}, true});
  wire::FrameBuilder frame({.sender = id_of(1)});
  frame.append(message);
  client.session.on_frame({client.time}, frame.take(), client.out);
  client.pass(4750, Driver::Link::kIdle);
  CHECK(client.out.completions.size() == 1);
  client.pass(250, Driver::Link::kIdle);
  CHECK(client.out.completions.size() == 2);
}

TEST_CASE("A greeting counts although the client has said hello again meanwhile") {
  Driver client({"a"});
  client.session.on_dialled(kStart);
  client.session.tick(at_ms(1000), client.out);
  const auto hellos = client.others();
  REQUIRE(hellos.size() == 2);
  client.session.on_frame({at_ms(1300)}, answer_frame(id_of(1), hellos[0].number, single_disk(1)),
                          client.out);
  CHECK(client.out.greeting);
}

TEST_CASE("An idle session with one endpoint has no timer") {
  Driver client({"a"});
  CHECK(client.session.next_timer(kStart) == kNever);
  client.move_to(0, single_disk(1));
  CHECK(client.session.next_timer(kStart) == kNever);
}

TEST_CASE(
    "An idle session with a credential asks a secure node for revocations every ten seconds") {
  Driver client({"a"});
  client.session.set_revocations(1);
  Greeting node = single_disk(1);
  node.security = "secure";
  client.move_to(0, node);
  CHECK(client.session.next_timer(kStart) == at_ms(10'000));
  node.revocations_digest = 2;
  node.revocations = {"r"};
  client.greet(10'000, node);
  CHECK(client.out.revocations == std::vector<Bytes>{"r"});
  CHECK(client.session.next_timer(at_ms(10'000)) == at_ms(20'000));
}

TEST_CASE("A session names a node's digest of revocations only to that node") {
  Driver client;
  client.session.set_revocations(1);
  Greeting liar = single_disk(1);
  liar.revocations_digest = 2;
  client.move_to(0, liar);
  const auto named_at = [&](Millis::rep millis) {
    client.session.tick(at_ms(millis), client.out);
    return client.others().at(0).hello.revocations;
  };
  CHECK(named_at(1000) == 2);
  CHECK(client.session.first_search().revocations == 1);
  client.move_to(1, single_disk(2));
  CHECK(named_at(2000) == 1);
}

TEST_CASE("A session repeats its calls and subscriptions at a restarted node") {
  Driver client({"a"});
  Greeting node = single_disk(1);
  client.move_to(0, node);
  client.session.remember_subscription(1, {});
  client.begin(add_request());
  ++node.incarnation;
  client.greet(1000, node);
  CHECK(client.others().at(0).kind == call::Subscribe::kKind);
  CHECK(client.adds().at(0).add.repeat);
  CHECK(client.out.completions.empty());
}

TEST_CASE("A session renews the subscriptions that its node lacks, and ends the others") {
  Driver client({"a"});
  const Greeting node = single_disk(1);
  client.move_to(0, node);
  for (const std::uint64_t number : {1U, 2U}) client.session.remember_subscription(number, {});
  Bytes message;
  encode(message, wire::KnownSubscriptions{{{2}, {3}}});
  wire::FrameBuilder frame({.sender = node.id});
  frame.append(message);
  client.session.on_frame({}, frame.take(), client.out);
  const auto calls = client.others();
  REQUIRE(calls.size() == 2);
  CHECK(calls[0].kind == call::Unsubscribe::kKind);
  CHECK(calls[1].kind == call::Subscribe::kKind);
}

TEST_CASE("Calls and subscriptions end when the only node returns with another protocol version") {
  Driver client({"a"});
  client.move_to(0, single_disk(1));
  client.session.remember_subscription(1, {.topic = "a"});
  client.begin(add_request());
  client.begin({call::ListMembers{}});
  wire::FrameBuilder frames({.version = wire::kProtocolVersion + 1, .sender = id_of(1)});
  frames.append(wire::encode_member(wire::Nack{}));
  client.session.on_frame({kStart, {}}, frames.take(), client.out);
  REQUIRE(client.out.refusal);
  CHECK(client.out.refusal->reason == Reason::kOtherVersion);
  std::set<Code> codes;
  for (const Completion& completion : client.out.completions) {
    codes.insert(error_of(completion).code);
    CHECK_THAT(error_of(completion).message, Catch::Contains("different protocol versions"));
  }
  CHECK(codes == std::set{Code::kOutcomeUnknown, Code::kUnreachable});
  CHECK_FALSE(client.session.is_in_use());
}

TEST_CASE("An open add is repeated at a restarted node only when that node names the same owner") {
  Driver client(GENERATE(std::vector<std::string>{"a"}, std::vector<std::string>{"a", "b"}));
  const bool is_same = GENERATE(false, true);
  client.move_to(0, node_with_owner(1, 9));
  client.begin(add_request());
  Greeting restarted = node_with_owner(1, is_same ? 9 : 8);
  ++restarted.incarnation;
  const NodeId owner = std::exchange(restarted.owner, {});
  client.greet(1000, restarted);
  client.begin(add_request());  // This add must not overtake the first one.
  client.session.tick(at_ms(1500), client.out);
  CHECK(client.adds().empty());
  CHECK(client.out.completions.empty());

  restarted.owner = owner;
  client.greet(2000, restarted);
  client.session.tick(at_ms(2000), client.out);
  const auto adds = client.adds();
  REQUIRE_FALSE(adds.empty());
  CHECK(adds.front().add.jobs.at(0).id == JobId::from_halves(9, is_same ? 1 : 2));
  REQUIRE(client.out.completions.size() == (is_same ? 0 : 1));
  if (!is_same) CHECK(error_of(client.out.completions.at(0)).code == Code::kOutcomeUnknown);
}

Greeting restarted_without_owner(Greeting node) {
  ++node.incarnation;
  node.owner = {};
  return node;
}

TEST_CASE("An add that times out at a restarted node says that the node has no owner") {
  Driver client({"a"});
  client.move_to(0, node_with_owner(1, 9));
  client.begin(add_request(at_ms(1500)));
  client.session.on_broken(kStart, client.out);
  client.greet(1000, restarted_without_owner(node_with_owner(1, 9)));
  client.begin(add_request(at_ms(1600)));
  for (const auto millis : {1500, 1600}) client.session.tick(at_ms(millis), client.out);
  REQUIRE(client.out.completions.size() == 2);
  CHECK(error_of(client.out.completions[0]).code == Code::kOutcomeUnknown);
  CHECK(error_of(client.out.completions[1]).code == Code::kUnreachable);
  for (const auto& completion : client.out.completions)
    CHECK_THAT(error_of(completion).message, Catch::Contains("node n1 has not found the store"));
}

TEST_CASE("An add that waits at a restarted node moves to a node that names the add's owner") {
  Driver client;
  client.move_to(0, node_with_owner(1, 9));
  client.begin(add_request());
  client.greet(1000, restarted_without_owner(node_with_owner(1, 9)));
  client.session.choose_node(at_ms(1000), {}, client.out);
  REQUIRE(client.out.search);
  const bool is_same = GENERATE(false, true);
  Greeting other = node_with_owner(2, is_same ? 9 : 8);
  other.owner_away = GENERATE(false, true);
  client.session.choose_node(at_ms(1100), FoundNode{1, other}, client.out);
  client.connect();
  const bool moves = is_same && !other.owner_away;
  CHECK(client.session.node().greeting.id == id_of(moves ? 2 : 1));
  CHECK(client.adds().size() == (moves ? 1 : 0));
  CHECK(client.out.completions.empty());
}

TEST_CASE("An open add is repeated after a restart only if the client has learned its owner") {
  Driver client({"a"});
  const bool learns = GENERATE(false, true);
  Greeting node = node_with_owner(1, 9);
  node.has_store = GENERATE(false, true);
  const NodeId owner = std::exchange(node.owner, {});
  client.move_to(0, node);
  client.begin(add_request());
  node.owner = owner;
  if (learns) client.greet(1000, node);
  ++node.incarnation;
  client.greet(2000, node);
  CHECK(client.adds().size() == (learns ? 1 : 0));
  REQUIRE(client.out.completions.size() == (learns ? 0 : 1));
  if (!learns) CHECK(error_of(client.out.completions.at(0)).code == Code::kOutcomeUnknown);
}

TEST_CASE("An open add is repeated at the next node only if that node has the same owner") {
  Driver client;
  client.move_to(0, node_with_owner(1, 9));
  client.begin(add_request());
  SECTION("The same owner") {
    client.move_to(1, node_with_owner(2, 9));
    CHECK(client.adds().at(0).receiver == id_of(2));
    CHECK(client.out.completions.empty());
  }
  SECTION("Another owner") {
    client.move_to(1, single_disk(2));
    CHECK(client.adds().empty());
    const Error error = error_of(client.out.completions.at(0));
    CHECK(error.code == Code::kOutcomeUnknown);
    CHECK_THAT(error.message, Catch::Contains("the node at a does not answer any more, and the "
                                              "node at b stores its jobs elsewhere"));
  }
}

TEST_CASE("A refusal is no certain outcome if an earlier copy of the add may still arrive") {
  const bool moves = GENERATE(false, true), breaks = GENERATE(false, true);
  const Code code = GENERATE(Code::kFull, Code::kInvalid);
  Driver client(moves ? std::vector<std::string>{"a", "b"} : std::vector<std::string>{"a"});
  client.move_to(0, node_with_owner(1, 9));
  std::vector<Error> errors;
  for (int i = 0; i < 2; ++i) {
    Request add = add_request(kNever, true);
    add.done = [&](Result<Answer> answer) { errors.push_back(answer.error()); };
    client.begin(std::move(add));
  }
  client.session.tick(kStart, client.out);
  if (breaks) client.session.on_broken(kStart, client.out);
  if (moves) client.move_to(1, node_with_owner(2, 9));
  if (breaks && !moves) client.greet(1000, node_with_owner(1, 9));
  const SentCall sent = client.adds().back();
  Added added{{*sent.add.jobs.at(0).id, *sent.add.jobs.at(1).id}};
  added.refused = {{0, {code, "no room"}}, {1, {code, "no room"}}};
  client.session.on_frame({kStart}, answer_frame(sent.receiver, sent.number, added), client.out);
  client.out.completions.at(0).deliver(
      {}, [](const Request::Done& done, Result<Answer> answer) { done(std::move(answer)); });

  REQUIRE(errors.size() == 2);
  const bool is_open = (moves || breaks) && code == Code::kFull;
  CHECK(errors[1].code == (is_open ? Code::kOutcomeUnknown : code));
  CHECK_THAT(errors[1].message, Catch::Contains("no room"));
  if (is_open) CHECK_THAT(errors[1].message, Catch::Contains(added.ids[1].hex()));
}

TEST_CASE("An add for a set waits at a single disk until that node leads to the set") {
  Driver client;
  client.move_to(0, set_host(1));
  client.begin(add_request());
  client.move_to(1, single_disk(2));
  CHECK(client.adds().empty());
  client.greet(1000, set_host(2));
  client.session.tick(at_ms(1000), client.out);
  CHECK(client.adds().size() == 1);
  CHECK(client.out.completions.empty());
}

TEST_CASE("A break ends an event that was sent, and closing ends all other calls") {
  Driver client;
  client.move_to(0, single_disk(1));
  client.begin({call::Publish{"topic"}});
  client.begin({call::ListMembers{}});
  client.session.on_broken(kStart, client.out);
  REQUIRE(client.out.completions.size() == 1);
  CHECK(error_of(client.out.completions[0]).code == Code::kOutcomeUnknown);
  client.session.close(kStart, client.out);
  CHECK(error_of(client.out.completions.at(1)).code == Code::kClosed);
}

TEST_CASE("A failed search ends the calls before it, unless the client has had a node") {
  Driver client;
  const bool had_node = GENERATE(true, false);
  if (had_node) client.move_to(0, single_disk(1));
  client.session.on_broken(kStart, client.out);
  client.begin(add_request());
  client.session.choose_node(kStart, {}, client.out);
  REQUIRE(client.out.search);
  client.begin(add_request());
  client.session.choose_node(kStart, fail(Code::kUnreachable, "no node"), client.out);
  CHECK(client.out.completions.size() == (had_node ? 0 : 1));
}

}  // namespace
}  // namespace headrace::client::testing
