// Shared records through whole nodes: who answers a call, when, and what is told if nobody does.
#include "core/engine/store_parts.h"
#include "tests/unit/call_bytes.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {

using namespace std::chrono_literals;

namespace {

const Bytes kOne("\x01"), kTwo("\x02");

CallNumber begin_set(PeerWorld& w, TestPeer& at, const std::string& name,
                     const std::optional<Bytes>& value, Nanos patience = 30s) {
  const auto call = w.next_call();
  at.peer->ask(w.now, call, call::ChangeSetting{{}, name, value}, w.now.mono + patience);
  return call;
}

Result<Answer> answer(PeerWorld& w, TestPeer& at, CallNumber call) {
  REQUIRE(w.until([&] { return at.answers.contains(call); }));
  return at.answers.at(call);
}

Result<Answer> set(PeerWorld& w, TestPeer& at, const std::string& name,
                   const std::optional<Bytes>& value) {
  return answer(w, at, begin_set(w, at, name, value));
}

Result<std::vector<Setting>> read(PeerWorld& w, TestPeer& at, const std::string& name,
                                     bool prefix = false) {
  const auto call = w.next_call();
  at.peer->ask(w.now, call, call::ReadSettings{name, prefix}, w.now.mono + 5s);
  auto told = answer(w, at, call);
  if (!told) return fail(told.error());
  return std::get<std::vector<Setting>>(*told);
}

Code code_of(const Result<Answer>& told) { return told ? Code{} : told.error().code; }

}  // namespace

TEST_CASE("a setting that is set at one node is read at another, and removed for both") {
  PeerWorld w;
  auto &one = w.add(1, true), &two = w.add(2, true);
  w.meet();
  REQUIRE(set(w, one, "x", kOne));
  CHECK(read(w, two, "x")->at(0).value == Value(1));
  REQUIRE(set(w, two, "x", {}));
  CHECK(read(w, one, "x").error().code == Code::kNotFound);
  CHECK(code_of(set(w, one, "x", {})) == Code::kNotFound);
  w.advance(60s);
  CHECK(one.peer->bad_frames() + two.peer->bad_frames() == 0);
  CHECK(one.peer->unknown_kinds() + two.peer->unknown_kinds() == 0);
}

TEST_CASE("nobody hears of a setting before it is on disk, its reader neither") {
  PeerWorld w;
  auto &one = w.add(1, true), &two = w.add(2, true);
  w.meet();
  one.disk_stands_still = true;
  const auto call = begin_set(w, one, "x", kOne);
  w.advance(5s);
  const auto look = w.next_call();
  one.peer->ask(w.now, look, call::ReadSettings{"x"}, w.now.mono + 60s);
  w.advance(5s);
  CHECK_FALSE(one.answers.contains(call));
  CHECK_FALSE(one.answers.contains(look));
  CHECK_FALSE(read(w, two, "x"));
  one.disk_stands_still = false;
  w.advance(1s);
  CHECK(one.answers.at(call));
  CHECK(one.answers.at(look));
  CHECK(read(w, two, "x"));
}

TEST_CASE("a setting that is on disk is read without waiting for what was written since") {
  PeerWorld w;
  auto& one = w.add(1, true);
  REQUIRE(set(w, one, "x", kOne));
  w.advance(5s);
  one.disk_stands_still = true;
  one.peer->ask(w.now, w.next_call(), call::AddJobs{false, {new_job()}}, w.now.mono + 60s);
  w.settle();
  CHECK(read(w, one, "x"));
}

TEST_CASE("a node without a store reads and changes settings through its owner") {
  PeerWorld w;
  w.add(1, true);
  auto& guest = w.add(2, false);
  w.meet();
  REQUIRE(set(w, guest, "x", kOne));
  REQUIRE(set(w, guest, "y", kTwo));
  const auto rows = read(w, guest, "", true);
  REQUIRE(rows);
  REQUIRE(rows->size() == 2);  // and none of Headrace's own
  CHECK(rows->at(0).name == "x");
  CHECK(rows->at(1).value == Value(2));
  CHECK(read(w, guest, "$store.", true)->size() == 1);
  CHECK(read(w, guest, "z").error().code == Code::kNotFound);
}

TEST_CASE("without a store and without an owner a setting ends in an error that says so") {
  PeerWorld w;
  auto& alone = w.add(1, false);
  w.settle();
  CHECK(code_of(set(w, alone, "x", kOne)) == Code::kNoStore);
  CHECK(read(w, alone, "x").error().code == Code::kNoStore);
}

TEST_CASE("a change whose answer is lost is of unknown outcome, and its repetitions are one") {
  PeerWorld w;
  auto &owner = w.add(1, true), &guest = w.add(2, false);
  w.meet();
  REQUIRE(set(w, guest, "x", kTwo));
  owner.disk_stands_still = true;  // so that it cannot answer
  const auto call = begin_set(w, guest, "x", kOne, 5s);
  CHECK(code_of(answer(w, guest, call)) == Code::kOutcomeUnknown);
  owner.disk_stands_still = false;
  w.advance(1s);
  const auto rows = read(w, owner, "x");
  REQUIRE(rows);
  CHECK(rows->at(0).value == Value(1));
  CHECK(owner.peer->store()->settings.table().find("x")->changes.size() == 2);
}

TEST_CASE("what was changed when the store fails is of unknown outcome") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  one.disk_stands_still = true;
  const auto call = begin_set(w, one, "x", kOne);
  w.settle();
  const auto answers = one.peer->abandon({Code::kStore, "the disk failed"});
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].call == call);
  CHECK(code_of(answers[0].answer) == Code::kOutcomeUnknown);
}

TEST_CASE("a full disk takes no new settings, and still removes old ones") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  REQUIRE(set(w, one, "x", kOne));
  one.peer->set_room(false);
  CHECK(code_of(set(w, one, "y", kOne)) == Code::kFull);
  CHECK(set(w, one, "x", {}));
}

TEST_CASE("a repeated change of a setting is never reported as not made") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  const auto repeat = [&](std::uint64_t id, const std::string& name, std::optional<Bytes> value) {
    const auto call = w.next_call();
    const call::ChangeSetting change{wire::ChangeId::from_halves(1, id), name, value, true};
    one.peer->ask(w.now, call, change, w.now.mono + 30s);
    return code_of(answer(w, one, call));
  };
  REQUIRE(repeat(1, "x", kOne) == Code{});
  one.peer->set_room(false);
  CHECK(repeat(1, "x", kOne) == Code{});
  CHECK(repeat(2, "x", kTwo) == Code::kFull);
  CHECK(repeat(3, "y", {}) == Code::kOutcomeUnknown);
  CHECK(code_of(set(w, one, "y", {})) == Code::kNotFound);
}

TEST_CASE("a client's settings that make no sense are refused with a reason") {
  PeerWorld w;
  auto& one = w.add(1, true);
  w.settle();
  const auto code = [&](std::string_view name, BytesView value) {
    static std::uint64_t calls = 0;
    const auto replies =
        w.ask(one, test::encoded(++calls, call::ChangeSetting{{}, std::string(name), Bytes(value)}));
    REQUIRE(replies.size() == 1);
    wire::Reader in(replies[0]);
    in.array(64);
    in.u64();
    wire::AnswerMessage reply;
    REQUIRE(decode(in, reply));
    return static_cast<Code>(reply.code);
  };
  CHECK(code("x", kOne) == Code{});
  CHECK(code("no spaces", kOne) == Code::kInvalid);
  CHECK(code("x", "\xc1") == Code::kProtocol);
  CHECK(code("x", "") == Code::kProtocol);
}

}  // namespace headrace
