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
    CAPTURE(host.notes, other.notes, third.notes);
    CHECK(warnings(host) + warnings(other) + warnings(third) == 0);
  }
};

TEST_CASE_METHOD(SplitKey, "A node waits for the jobs that it has handed over") {
  SECTION("without a further change") {}
  SECTION("after its restart") { start_again(host); }
  SECTION("after the successor's restart") { start_again(other); }
  SECTION("if the successor hands over too") { hand_over(other, third, GENERATE(false, true)); }
  SECTION("if the jobs come back") { hand_over(other, host, GENERATE(false, true)); }
  SECTION("if the successor hands over and stays offline") {
    hand_over(other, third);
    other.cut = true;
    advance(Millis{50'000});
    other.notes.clear();  // The isolated node gives up its own wait.
  }
  SECTION("if a rolling restart brings the jobs back") {
    hand_over(other, third);
    start_again(other);
    hand_over(third, host);
    start_again(third);
  }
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

TEST_CASE_METHOD(SplitKey, "A wait for thousands of keys holds up no other key", "[regular]") {
  std::vector<NewJob> jobs;
  while (jobs.size() < OrderWait::kMostGroups - 1) {
    jobs.push_back(job_of_key(std::to_string(jobs.size())));
    jobs.back().topic = "unconsumed";
  }
  call_at(third, call::AddJobs{false, jobs}).value();
  hand_over(third, other);
  start_again(third);
  const JobId unrelated = add_at(third, job_of_key("other"));
  third.peer->add_consumer(now, {*TopicPattern::parse("work"), 4, {}});
  CHECK(std::ranges::count(run(third, 3), unrelated) == 1);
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

// Writes the record that an interrupted hand-over from `at` to `owner` leaves behind.
void record_wait(TestPeer& at, const TestPeer& owner) {
  PlacementTable where = at.peer->store()->job_transfer->where();
  REQUIRE(where.set_wait({at.id(), owner.id(), OrderWait::Stage::kAllQueues, {"default"}, true}));
}

TEST_CASE("One node of a circle of waits gives way, unless the waits are for different keys") {
  SetWorld w;
  const bool same_key = GENERATE(false, true);
  w.add_at(w.host, job_of_key("account"));
  w.add_at(w.other, job_of_key(same_key ? "account" : "other"));
  // After a restart, each job counts as handed over.
  for (TestPeer* one : {&w.host, &w.other}) w.start_again(*one);
  record_wait(w.host, w.other);
  record_wait(w.other, w.host);
  w.advance(Millis{5000});
  auto& worker = w.worker(4);
  w.advance(Millis{3000});
  CHECK(worker.started.size() == (same_key ? 1U : 2U));
  CHECK(w.run(worker, 2).size() == 2);
  CHECK(SplitKey::warnings(w.host) + SplitKey::warnings(w.other) == (same_key ? 1 : 0));
}

TEST_CASE_METHOD(SplitKey, "A second hand-over warns only if the successor waits for the sender") {
  const bool crosses = GENERATE(false, true);
  start_again(host);
  if (crosses) record_wait(other, host);
  advance(Millis{500});
  hand_over(host, other);
  CHECK(std::ranges::any_of(host.notes, [](const std::string& note) {
          return note.find("node-2 wait for each other") != std::string::npos;
        }) == crosses);
}

TEST_CASE("A cluster queue keeps its order through a hand-over while its home is offline") {
  SetWorld w;
  TestPeer& successor = w.node(true);
  w.share();
  w.host.cut = true;
  w.advance(Millis{15'000});
  const JobId first = w.add_at(w.other, job_of_key("account"));
  w.hand_over(w.other);
  REQUIRE(w.unfinished(successor) == 1);
  const JobId second = w.add_at(w.other, job_of_key("account"));
  w.blocks = [&](const TestPeer& from, const TestPeer& to, wire::Lane lane) {
    return &from == &successor && &to == &w.host && lane == wire::Lane::kData;
  };
  w.host.cut = false;
  w.meet();
  w.advance(Millis{5000});
  CHECK(w.unfinished(w.host) == 0);
  w.blocks = {};
  CHECK(w.run(w.worker(), 2) == std::vector{first, second});
  CHECK(SplitKey::warnings(w.other) == 0);
}

TEST_CASE("A node waits for its successor without a warning") {
  SetWorld w;
  w.add_at(w.host, job_of_key("account"));
  w.hand_over(w.host);
  w.add_at(w.host, job_of_key("account"));
  auto& worker = w.worker(4);
  w.advance(Millis{5000});
  CHECK(worker.started.size() == 1);
  CHECK(w.run(worker, 2).size() == 2);
  CHECK(SplitKey::warnings(w.host) == 0);
}

}  // namespace
}  // namespace headrace
