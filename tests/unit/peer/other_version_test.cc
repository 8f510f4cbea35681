// Nodes, leaves and clients of another protocol version are refused, and everybody learns why.
#include <algorithm>

#include "core/call/report_calls.h"
#include "core/wire/call.h"
#include "headrace/limits/membership.h"
#include "tests/unit/peer/set_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

struct VersionWorld : JobWorld {
  static std::size_t logged(const TestPeer& one, std::string_view text) {
    return static_cast<std::size_t>(std::ranges::count_if(
        one.notes, [&](const std::string& note) { return note.find(text) != std::string::npos; }));
  }

  std::vector<call::NodeReport::RefusedPeer> refused_by(TestPeer& one) {
    const auto number = next_call();
    one.peer->ask(now, number, call::ReadReport{}, now.mono + 1s);
    settle();
    call::NodeReport report;
    REQUIRE(call::from_bytes(std::get<Bytes>(one.answers.at(number).value()), report));
    return report.refused_peers;
  }

  // Returns the answer to the hello of a client with the next protocol version.
  wire::AnswerMessage greet_as(const std::string& user) {
    Bytes hello;
    call::Any call = call::Hello{user};
    encode(hello, 5, call, false, {});
    owner.to_clients["client"].clear();
    frame(owner, framed({.version = wire::kProtocolVersion + 1}, {hello}), "client");
    settle();
    REQUIRE(owner.to_clients["client"].size() == 1);
    wire::Reader in(owner.to_clients["client"].front());
    in.array(UINT32_MAX);
    REQUIRE(in.u64() == wire::number(wire::Kind::kAnswer));
    wire::AnswerMessage answer;
    REQUIRE(decode(in, answer));
    return answer;
  }
};

}  // namespace

TEST_CASE("A version conflict names both releases, and the older program as the one to upgrade") {
  const wire::Release unstated, older{7, "0.7.1"}, newer{8, "0.9.0"};
  CHECK(wire::version_conflict("a", older, "b", newer) ==
        "a runs Headrace 0.7.1 and b runs 0.9.0, which have different protocol versions; "
        "upgrade a to 0.9.0");
  CHECK(wire::version_conflict("a", older, "b", unstated) ==
        "a runs Headrace 0.7.1 and b runs 0.6 or earlier, which have different protocol versions; "
        "upgrade b to 0.7.1");
}

TEST_CASE_METHOD(VersionWorld, "A node or leaf of another version is refused, and both log once") {
  const bool is_leaf = GENERATE(false, true);
  TestPeer& other = is_leaf ? add_leaf(2) : add(2, false);
  other.has_other_version = true;
  settle();  // No timer has fired.
  CHECK(logged(owner, is_leaf ? "a leaf runs" : "node node-2 at c2 runs") == 1);
  CHECK(logged(other, "at c1 runs Headrace") == 1);

  const auto add = next_call();
  other.peer->ask(now, add, call::AddJobs{false, {new_job()}}, now.mono + 5s);
  advance(5min);
  CHECK_THAT(other.answers.at(add).error().message, Catch::Contains("different protocol versions"));
  for (TestPeer* one : {&owner, &other}) {
    CHECK(one->peer->members(now).size() == 1);
    CHECK(one->notes.size() == 1);
    CHECK(refused_by(*one).size() == 1);
  }
}

TEST_CASE_METHOD(VersionWorld, "A store whose seed has another version logs why it waits") {
  TestPeer& store = add(2, true);
  store.has_other_version = true;
  advance(5s);
  const auto waiting = std::ranges::find_if(store.notes, [](const std::string& note) {
    return note.find("schedules wait") != std::string::npos;
  });
  REQUIRE(waiting != store.notes.end());
  CHECK_THAT(*waiting, Catch::Contains("different protocol versions"));
  CHECK(logged(store, "has answered") == 0);
}

TEST_CASE("A refused node does not hide the trouble of a call's owner") {
  SetWorld w;
  w.start();
  TestPeer& producer = w.node(false, "main");
  w.lose_set(20s);
  TestPeer& stranger = w.add(9, false);
  stranger.has_other_version = true;
  producer.peer->on_heard_of(w.now, stranger.id(), "c9");
  w.settle();
  const auto add = w.next_call();
  producer.peer->ask(w.now, add, call::AddJobs{false, {new_job()}}, w.now.mono + 2s);
  w.advance(3s);
  const std::string& message = producer.answers.at(add).error().message;
  CHECK_THAT(message, Catch::Contains("the replica set main has no primary"));
  CHECK_THAT(message, Catch::Contains("different protocol versions"));
}

TEST_CASE_METHOD(VersionWorld, "A member that was learned by gossip returns with another version") {
  TestPeer& member = add(2, false);
  TestPeer& store = add(3, true);
  meet();
  store.has_other_version = true;
  REQUIRE(restart(store));
  REQUIRE(
      until([&] { return member.peer->live_members() == 2 && owner.peer->live_members() == 2; }));
  CHECK(logged(member, "node node-3") >= 1);
  CHECK(refused_by(member).at(0).id == store.id());
  CHECK(store.peer->live_members() == 1);

  store.has_other_version = false;
  REQUIRE(restart(store));
  meet();
  CHECK(refused_by(member).empty());
  CHECK(refused_by(owner).empty());
}

TEST_CASE_METHOD(VersionWorld,
                 "A client of another version is refused, and reported for a minute") {
  const auto answer = greet_as("ada\n");
  CHECK(answer.call == 5);
  CHECK(answer.code == static_cast<std::uint8_t>(Code::kUnreachable));
  CHECK_THAT(std::string(answer.message), Catch::Contains("different protocol versions"));
  CHECK(logged(owner, "a client of ada") == 1);
  CHECK(logged(owner, "\n") == 0);
  advance(59s);
  CHECK(refused_by(owner).size() == 1);
  advance(1s);
  CHECK(refused_by(owner).empty());
}

TEST_CASE_METHOD(VersionWorld, "A node refuses any number of clients, and reports the first ones") {
  for (std::size_t i = 0; i <= limits::kRefusedPeers; ++i)
    CHECK(greet_as(std::to_string(i)).code != 0);
  CHECK(refused_by(owner).size() == limits::kRefusedPeers);
  CHECK(logged(owner, "a client of") == limits::kRefusedPeers);
}

TEST_CASE("A refused store is not forgotten, and loses neither its set, queue nor schedule") {
  SetWorld w;
  w.share();
  call::ChangeSchedule tick = w.every_second(DeclaredBy::kPerson);
  tick.definition.failover = true;
  w.schedule_call(w.other, tick);
  w.move(w.host, w.other);
  w.other.has_other_version = true;
  REQUIRE(w.restart(w.other));
  w.advance(3min);

  const auto fires_at = [&] {
    return w.schedule_call(w.host, call::ViewSchedules{"tick"}).rows.at(0).info.fires_at;
  };
  const call::ChangeReplicas recover{.how = call::ChangeReplicas::How::kRecover, .name = "main"};
  const call::MoveQueue force{{}, "default", w.host.id(), true};
  const call::ChangeSetting forget{{}, "$store." + w.other.id().hex(), Bytes("\xc2")};
  for (const Error& error :
       {w.request(recover).error(), w.request(force).error(), w.request(forget).error()}) {
    CHECK(error.code == Code::kInUse);
    CHECK_THAT(error.message, Catch::Contains("node node-2 at c2 runs Headrace"));
  }
  CHECK(fires_at() != w.host.id());

  w.other.cut = true;
  w.advance(61s);
  CHECK(fires_at() == w.host.id());
  CHECK(w.request(recover));
  CHECK(w.request(force));
  CHECK(w.request(forget));
}

TEST_CASE_METHOD(VersionWorld, "A durable registration fails while all other stores are refused") {
  const bool has_seed = GENERATE(true, false);
  advance(1s);
  if (!has_seed) configure = [](PeerConfig& config) { config.seeds.clear(); };
  TestPeer& reader = add(2, true);
  reader.has_other_version = true;
  const auto declared = next_call();
  reader.peer->ask(now, declared, call::Declare{"billing", {{"order"}}}, now.mono + 30s);
  advance(100ms);
  if (!has_seed) owner.peer->on_heard_of(now, reader.id(), "c2");
  REQUIRE(until([&] { return reader.answers.contains(declared); }));
  REQUIRE_FALSE(reader.answers.at(declared));
  CHECK_THAT(reader.answers.at(declared).error().message,
             Catch::Contains("different protocol versions"));
  CHECK(reader.peer->store()->relay->registrations().size() == 0);
}

}  // namespace headrace
