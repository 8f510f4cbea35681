// tests/python/operations/test_frozen_nodes.py covers the commands, with real nodes.
#include "nodes/control/fan_out.h"

#include <catch2/catch.hpp>
#include <thread>

#include "nodes/control/replica_survey.h"
#include "nodes/threads/interrupt.h"
#include "tests/unit/scripted_target.h"

namespace headrace::control {
namespace {

constexpr auto kStrictRound = FanOut::Timeout::kStrict;

// Nodes with an odd number are frozen. The others answer with their number.
struct HalfFrozen {
  std::size_t calls = 0;
  std::vector<Then<Answer>> unanswered;
  std::string outcomes;
  std::shared_ptr<CallTarget> target = std::make_shared<test::ScriptedTarget>(
      [this](const call::Any& call, MonoTime, Then<Answer> done) {
        ++calls;
        const auto number = std::get<call::ReadReport>(call).addressee().low();
        if (number % 2 == 0) done(Answer(Bytes(std::to_string(number))));
        if (number % 2 == 1) unanswered.push_back(std::move(done));
        return Result<void>{};
      });

  void ask(FanOut& nodes, std::uint64_t first, std::uint64_t last) {
    for (auto number = first; number <= last; ++number) {
      const auto node = NodeId::from_halves(1, number);
      nodes.ask(node, call::ReadReport{node}, [this](const Result<Bytes>& answer) {
        outcomes += answer ? *answer : answer.error().code == Code::kTimeout ? "T" : "?";
      });
    }
  }
};

TEST_CASE("Hundreds of frozen nodes cost one timeout, and are not asked again") {
  HalfFrozen cluster;
  FanOut nodes(cluster.target, Millis{500}, kStrictRound);
  const auto start = runtime::mono_now();
  cluster.ask(nodes, 1, 1000);
  nodes.wait();
  CHECK(runtime::mono_now() - start >= Millis{500});
  CHECK(cluster.outcomes.starts_with("T2T4T6"));
  CHECK(cluster.calls == 1000);

  for (const auto& late : cluster.unanswered) late(Answer(Bytes("late")));
  cluster.outcomes.clear();
  nodes.set_strict_timeout(Millis{60'000});
  cluster.ask(nodes, 1, 4);
  nodes.wait();
  CHECK(cluster.outcomes == "T2T4");
  CHECK(cluster.calls == 1002);
  CHECK(runtime::mono_now() - start < Millis{30'000});
}

TEST_CASE("A wait includes the calls that an answer causes") {
  HalfFrozen cluster;
  FanOut nodes(cluster.target, Millis{60'000});
  const auto node = NodeId::from_halves(1, 2);
  nodes.ask(node, call::ReadReport{node}, [&](const Result<Bytes>&) { cluster.ask(nodes, 4, 4); });
  nodes.wait();
  CHECK(cluster.outcomes == "4");
}

TEST_CASE("An interrupt ends a round, and marks no node as silent") {
  HalfFrozen cluster;
  FanOut nodes(cluster.target, Millis::max());
  cluster.ask(nodes, 1, 2);
  runtime::interrupt_check = [] { return true; };
  nodes.wait();
  runtime::interrupt_check = nullptr;
  CHECK(cluster.outcomes == "TT");
  cluster.ask(nodes, 1, 1);
  CHECK(cluster.calls == 3);
}

TEST_CASE("An interrupted survey of replica sets fails") {
  const auto target = std::make_shared<test::ScriptedTarget>(
      [](const call::Any& call, MonoTime, const Then<Answer>& done) {
        const bool lists = std::holds_alternative<call::ListMembers>(call);
        done(lists ? Answer(std::vector<Member>{}) : Answer(Bytes{}));
        return Result<void>{};
      });
  CHECK(survey_replicas({target, Millis{60'000}}).has_value());
  runtime::interrupt_check = [] { return true; };
  const auto survey = survey_replicas({target, Millis{60'000}});
  runtime::interrupt_check = nullptr;
  CHECK(!survey.has_value());
}

TEST_CASE("Waiting for room ends at the round's deadline, and marks no node as silent") {
  std::size_t calls = 0;
  const auto full = std::make_shared<test::ScriptedTarget>(
      [&](const call::Any&, MonoTime room_deadline, const Then<Answer>&) -> Result<void> {
        ++calls;
        std::this_thread::sleep_until(runtime::steady(room_deadline));
        return fail(Code::kTimeout, "no room");
      });
  HalfFrozen cluster;
  FanOut nodes(full, Millis{100}, kStrictRound);
  cluster.ask(nodes, 1, 3);
  nodes.wait();
  CHECK(cluster.outcomes == "T??");
  cluster.ask(nodes, 1, 1);
  CHECK(calls == 2);
}

TEST_CASE("A probe of a target without room fails at once, and not with a timeout") {
  const auto full = std::make_shared<test::ScriptedTarget>(
      [](const call::Any&, MonoTime room_deadline, const Then<Answer>&) -> Result<void> {
        CHECK(room_deadline <= runtime::mono_now());
        return fail(Code::kTimeout, "no room");
      });
  const auto greeting = FanOut(full, Millis{60'000}).ask_and_wait(call::Hello{});
  REQUIRE(!greeting);
  CHECK(greeting.error().code == Code::kFull);
}

}  // namespace
}  // namespace headrace::control
