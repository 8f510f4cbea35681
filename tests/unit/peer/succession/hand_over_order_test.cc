// A hand-over keeps the order of each key, or logs that it cannot.
#include "tests/unit/peer/set_world.h"

namespace headrace {
namespace {

// `host` has handed `first` over to `other`, has stayed, and now has the later job `second`.
struct SplitKey : SetWorld {
  using Step = call::HandOver::Step;
  TestPeer& third = node(true);
  JobId first = add_at(host, job_of_key("account")), second;

  SplitKey() {
    hand_over(host, other);
    headway(host, call::HandOver{Step::kStay}).value();
    second = add_at(host, job_of_key("account"));
    advance(Millis{1000});
  }
  void hand_over(TestPeer& from, const TestPeer& to, bool retire = false, Step step = Step::kGo) {
    const call::HandOver call{step, to.id().hex(), retire};
    REQUIRE(until([&] { return headway(from, call)->awaited.empty(); }));
  }
  static auto warnings(const TestPeer& at) {
    return std::ranges::count_if(at.notes, [](const std::string& note) {
      return note.find("may now overtake") != std::string::npos;
    });
  }
  void check_order() {
    auto& runner = worker(4);
    advance(Millis{5000});
    CHECK(runner.started.size() == 1);
    CHECK(run(runner, 2) == std::vector{first, second});
    CHECK(warnings(host) + warnings(other) + warnings(third) == 0);
  }
};

TEST_CASE_METHOD(SplitKey, "A node waits for the jobs that it has handed over") {
  SECTION("without a further change") {}
  SECTION("after its restart") { start_again(host); }
  SECTION("after the successor's restart") { start_again(other); }
  SECTION("if the successor hands over too") { hand_over(other, third, GENERATE(false, true)); }
  SECTION("if the jobs come back") { hand_over(other, host, GENERATE(false, true)); }
  SECTION("and prefers the same successor") {
    start_again(other);  // The node that has run longest is now the third.
    REQUIRE(until([&] { return headway(host, call::HandOver{Step::kGo})->awaited.empty(); }));
    CHECK(unfinished(other) == 2);
  }
  check_order();
}

TEST_CASE_METHOD(SplitKey, "A wait for handed-over jobs holds up no other key") {
  auto& runner = worker(4);
  const JobId unrelated = add_at(host, job_of_key("other"));
  advance(Millis{3000});
  REQUIRE(runner.started.size() == 2);
  CHECK(std::set{runner.started[0].job->id, runner.started[1].job->id} ==
        std::set{first, unrelated});
}

TEST_CASE_METHOD(SplitKey, "A hand-over to another successor waits until its drain time is over") {
  const call::HandOver to_third{Step::kGo, third.id().hex()};
  REQUIRE(until([&] {
    return headway(host, to_third)->awaited.find("earlier jobs at node node-2") !=
           std::string::npos;
  }));
  SECTION("the earlier job finishes in time") { check_order(); }
  SECTION("the time is over") {
    hand_over(host, third, false, Step::kPress);
    CHECK(warnings(host) == 1);
  }
}

TEST_CASE_METHOD(SplitKey, "A hand-over leaves no wait behind once its jobs have finished") {
  check_order();
  advance(Millis{1000});
  CHECK(third.peer->store()->job_transfer->where().waits().empty());
}

}  // namespace
}  // namespace headrace
