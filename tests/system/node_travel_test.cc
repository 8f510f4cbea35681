// In C++: jobs that change their owner, and evaluators that several threads ask.
#include <numeric>
#include <thread>

#include "tests/system/node_support.h"

namespace headrace::test {

TEST_CASE("Jobs keep their order through a move and a retirement") {
  const TemporaryDirectory first_data, second_data;
  auto first = open_owner(first_data);
  auto second =
      must(Node::open({.name = "second", .data = second_data.path(), .join = {first.endpoint()}}));
  must(second.wait_ready(kLong));
  must(first.queues().set("line", {{"topics", "work"}, {"scope", "cluster"}, {"type", "ordered"}}));
  std::vector<int> numbers(40), ran;
  std::iota(numbers.begin(), numbers.end(), 0);
  std::vector<JobHandle> jobs;
  jobs.reserve(numbers.size());
  for (const int n : numbers) jobs.push_back(must(first.jobs().add(spec("work", {{"n", n}}))));

  must(first.queues().move("line", "second", false, kLong));
  CHECK(must(first.jobs().get(jobs.back().id())).owner == second.id());
  CHECK(must(second.hand_over({.retire = true})) == numbers.size());
  must(second.close());

  const auto consumer = must(first.consume("work", [&](RunningJob& job) {
    ran.push_back(*job.params().get<int>("n"));
    return JobOutcome::ok();
  }));
  must(jobs.back().result(kLong));
  CHECK(ran == numbers);
}

TEST_CASE("An evaluator answers for several publishing threads while it is offered anew") {
  auto truck = must(Node::open({}));
  auto depot = open_worker(truck);
  const auto multiple = [](const Event& event, const ParamSet& params) {
    return *event.params.get<int>("n") % *params.get<int>("of") == 0;
  };
  must(truck.offer_evaluator("multiple", multiple));
  std::atomic<int> heard{0}, sent{0};
  const auto tens = must(
      depot.on("count", [&](const Event&) { ++heard; }, {.evaluator = {"multiple", {{"of", 10}}}}));
  must(truck.wait_listener("count", kLong));
  std::vector<std::jthread> threads(3);
  for (auto& thread : threads) {
    thread = std::jthread([&] {
      for (int n = 0; n < 200; ++n) {
        sent += static_cast<int>(truck.publish("count", {{"n", n}}).value().destinations);
        truck.offer_evaluator("multiple", multiple).value();
      }
    });
  }
  threads.clear();
  CHECK(sent == 60);
  CHECK(eventually([&] { return heard == 60; }));
}

}  // namespace headrace::test
