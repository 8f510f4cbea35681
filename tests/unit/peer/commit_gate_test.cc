#include "core/peer/commit_gate.h"

#include <catch2/catch.hpp>
#include <map>

#include "core/base/random.h"

namespace headrace {
namespace {

const NodeId kOne = NodeId::from_halves(1, 1);
const NodeId kTwo = NodeId::from_halves(2, 2);

Send data(const std::string& text, NodeId to = kOne) { return {to, wire::Lane::kData, text}; }
Send control(const std::string& text, NodeId to = kOne) { return {to, wire::Lane::kControl, text}; }

std::vector<std::string> release(CommitGate& gate) {
  std::vector<Action> actions;
  gate.release(actions);
  std::vector<std::string> texts;
  for (const auto& action : actions) texts.push_back(std::get<Send>(action).message);
  return texts;
}

using Texts = std::vector<std::string>;

After written(CommitNumber commit) { return {.written = commit}; }
After synced(CommitNumber commit) { return {.synced = commit}; }

}  // namespace

TEST_CASE("What waits for nothing or for memory leaves at once, in order") {
  CommitGate gate;
  gate.add(control("a"), {});
  gate.add(data("b"), {});
  CHECK(release(gate) == Texts{"a", "b"});
  CHECK(release(gate).empty());
}

TEST_CASE("What waits at all levels leaves with the last of them, in whatever order they come") {
  const auto at = [](std::size_t level, CommitNumber commit) {
    auto levels = After{}.levels();
    levels.at(level) = commit;
    return std::bit_cast<After>(levels);
  };
  std::vector<std::size_t> order;
  After all;
  for (std::size_t level = 0; level < kCommitLevels; ++level) {
    order.push_back(level);
    all.join(at(level, 9));
  }
  all.limit(5);
  do {
    CommitGate gate;
    gate.add(control("all"), all);
    for (const auto level : order) gate.add(control(std::to_string(level)), at(level, 5));
    for (const auto level : order) {
      gate.reach(at(level, 4));
      CHECK(release(gate).empty());
      gate.reach(at(level, 5));
      Texts due{std::to_string(level)};
      if (level == order.back()) due.push_back("all");
      CHECK_THAT(release(gate), Catch::UnorderedEquals(due));
    }
  } while (std::next_permutation(order.begin(), order.end()));
}

TEST_CASE("An action leaves when its commit has reached its level, no earlier") {
  CommitGate gate;
  gate.add(control("os"), written(5));
  gate.add(control("disk"), synced(5));
  gate.reach({4, 4});
  CHECK(release(gate).empty());
  gate.reach({5, 4});
  CHECK(release(gate) == Texts{"os"});
  gate.reach({5, 5});
  CHECK(release(gate) == Texts{"disk"});
}

TEST_CASE("Before the commit that ends an opening is synced, nothing leaves") {
  CommitGate gate;
  gate.hold_until_synced(1);
  gate.add(control("nothing"), {});
  gate.add(data("memory"), {});
  gate.add(control("os"), written(2));
  gate.reach({2, 0});
  CHECK(release(gate).empty());
  gate.add(control("disk"), synced(2));
  gate.reach({2, 1});  // beyond that each waits for its own level only
  CHECK(release(gate) == Texts{"nothing", "memory", "os"});
  gate.reach({2, 2});
  CHECK(release(gate) == Texts{"disk"});
  gate.add(control("free"), {});
  CHECK(release(gate) == Texts{"free"});
}

TEST_CASE("What waits for the opening leaves in order, whatever was written meanwhile") {
  CommitGate gate;
  gate.hold_until_synced(1);
  gate.add(control("reach its old life"), {});
  gate.reach({1, 1});
  gate.add(control("reach its new life"), {});
  CHECK(release(gate) == Texts{"reach its old life", "reach its new life"});
}

TEST_CASE("On a data lane nothing overtakes what waits for the opening, once that is synced") {
  CommitGate gate;
  gate.hold_until_synced(1);
  gate.add(data("first"), {});
  gate.reach({1, 1});
  gate.add(data("second"), {});
  CHECK(release(gate) == Texts{"first", "second"});
}

TEST_CASE("An action of a turn that wrote nothing leaves at once if all before it is through") {
  CommitGate gate;
  gate.reach({7, 7});
  gate.add(control("a"), synced(7));
  CHECK(release(gate) == Texts{"a"});
}

TEST_CASE("Reports that come late change nothing") {
  CommitGate gate;
  gate.reach({5, 5});
  gate.reach({3, 2});
  gate.add(control("a"), synced(5));
  CHECK(release(gate) == Texts{"a"});
}

TEST_CASE("What waits for less is not held up by what waits for more") {
  CommitGate gate;
  gate.add(data("disk"), synced(3));
  gate.add(data("os"), written(3));
  gate.add(data("free"), {});
  CHECK(release(gate) == Texts{"free"});
  gate.reach({3, 2});
  CHECK(release(gate) == Texts{"os"});
  gate.add(data("before"), synced(2));
  CHECK(release(gate) == Texts{"before"});
  gate.reach({3, 3});
  CHECK(release(gate) == Texts{"disk"});
}

TEST_CASE("What waits for several commits leaves when each has reached its level") {
  CommitGate gate;
  gate.add(data("both"), synced(3).join(written(5)));
  gate.add(data("last"), synced(3).join(synced(4)));
  gate.reach({3, 3});
  CHECK(release(gate).empty());
  gate.reach({5, 3});
  CHECK(release(gate) == Texts{"both"});
  gate.reach({5, 5});
  CHECK(release(gate) == Texts{"last"});
}

TEST_CASE("What waits for a process that is gone goes to none that takes its place") {
  CommitGate gate;
  gate.add(control("old ack"), synced(1));
  gate.add(data("old item"), written(1));
  gate.add(data("other item", kTwo), synced(1));
  gate.forget_mail(kOne);
  gate.add(data("new item"), {});
  CHECK(release(gate) == Texts{"new item"});
  gate.reach({1, 1});
  CHECK(release(gate) == Texts{"other item"});
}

TEST_CASE("Nothing leaves before its commits, nor stays behind, and equals keep their order") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    CommitGate gate;
    CommitNumber commit = 0;
    After reached;
    std::vector<After> asked;
    std::map<After, std::size_t> last;  // that left
    std::size_t released = 0;
    const auto check = [&] {
      for (const auto& text : release(gate)) {
        const auto number = std::stoul(text);
        const auto& after = asked.at(number);
        REQUIRE(after.met(reached));
        if (const auto before = last.find(after); before != last.end()) {
          REQUIRE(number > before->second);
        }
        last[after] = number;
        ++released;
      }
    };
    for (int turn = 0; turn < 60; ++turn) {
      if (random.chance(0.7)) ++commit;
      for (auto n = random.below(6); n > 0; --n) {
        After after;
        if (random.chance(0.4)) after.join(written(random.below(commit + 1)));
        if (random.chance(0.4)) after.join(synced(random.below(commit + 1)));
        gate.add(control(std::to_string(asked.size())), after);
        asked.push_back(after);
      }
      check();
      if (random.chance(0.6)) {
        reached.written += random.below(commit - reached.written + 1);
        reached.synced += random.below(reached.written - reached.synced + 1);
        gate.reach(reached);
      }
    }
    reached = {commit, commit};
    gate.reach(reached);
    check();
    REQUIRE(released == asked.size());
  }
}

TEST_CASE(
    "When the store fails, adds that wait are unknown by id, other answers carry the reason, the "
    "rest is gone") {
  CommitGate gate;
  const auto id = JobId::from_halves(1, 2);
  gate.add(box(AnswerCall{1, Answer(Added{{id}, Level::kDisk})}), synced(1));
  gate.add(box(AnswerCall{2, Answer(JobInfo{})}), written(1));
  gate.add(data("x"), synced(1));
  const auto answers = gate.abandon({Code::kStore, "disk broke"});
  REQUIRE(answers.size() == 2);
  for (const auto& answer : answers) {
    REQUIRE_FALSE(answer.answer);
    if (answer.call == 1) {
      CHECK(answer.answer.error().code == Code::kOutcomeUnknown);
      CHECK(answer.answer.error().message.find(id.hex()) != std::string::npos);
    } else {
      CHECK(answer.answer.error().code == Code::kStore);
    }
  }
  gate.reach({1, 1});
  CHECK(release(gate).empty());
}

TEST_CASE("An answer that waits for nothing stands, even if the store fails in the same turn") {
  CommitGate gate;
  gate.add(box(AnswerCall{1, Answer(JobInfo{})}), {});
  const auto answers = gate.abandon({Code::kStore, "disk broke"});
  REQUIRE(answers.size() == 1);
  CHECK(answers.front().answer);
}

TEST_CASE("An unknown outcome names the ids, the first three of many") {
  std::vector<JobId> ids;
  for (std::uint64_t i = 1; i <= 5; ++i) ids.push_back(JobId::from_halves(0, i));
  const auto error = unknown_outcome(ids, "why");
  CHECK(error.code == Code::kOutcomeUnknown);
  CHECK(error.message.find(ids[2].hex()) != std::string::npos);
  CHECK(error.message.find(ids[3].hex()) == std::string::npos);
  CHECK(error.message.find("2 more") != std::string::npos);
}

}  // namespace headrace
