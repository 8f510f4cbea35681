// A client joins consecutive adds, and each add keeps its own result and timeout.
#include <catch2/catch.hpp>
#include <future>

#include "fake_node.h"
#include "headrace/client.h"
#include "tests/unit/transport/held_port.h"

namespace headrace {
namespace {

// Begins adds while the client's thread is held in a callback, so that the adds gather.
class Burst final {
 public:
  explicit Burst(const test::FakeNode& node)
      : client_(
            Client::connect({.endpoint = node.endpoint(), .timeout = test::kDeadline}).value()) {
    const auto held = std::make_shared<std::promise<void>>();
    const auto hold = [held, go = go_.get_future().share()](const Result<JobId>&) {
      held->set_value();
      go.wait();
    };
    client_.add_async({.topic = "first"}, hold, test::kDeadline).value();
    held->get_future().wait();
  }

  void add(const std::string& topic, Millis timeout = test::kDeadline) {
    const auto promise = std::make_shared<std::promise<Result<JobId>>>();
    results_.push_back(promise->get_future().share());
    const auto done = [promise](Result<JobId> id) { promise->set_value(std::move(id)); };
    client_.add_async({.topic = topic}, done, timeout).value();
  }
  void go() { go_.set_value(); }
  const Result<JobId>& result(std::size_t add) { return results_.at(add).get(); }
  bool has_result(std::size_t add) {
    return results_.at(add).wait_for(Millis{0}) == std::future_status::ready;
  }

 private:
  Client client_;
  std::promise<void> go_;
  std::vector<std::shared_future<Result<JobId>>> results_;
};

void answer_first_only(test::FakeNode& node, const test::SeenCall& seen) {
  if (seen.as<call::AddJobs>().jobs.front().topic == "first") node.reply(seen);
}

// The jobs after the first one, in the order of their arrival and without repeats.
std::vector<NewJob> jobs_seen(test::FakeNode& node) {
  std::vector<NewJob> jobs;
  for (const auto& seen : node.seen(call::AddJobs::kKind)) {
    for (const NewJob& job : seen.as<call::AddJobs>().jobs) {
      if (job.topic != "first" && std::ranges::count(jobs, job.id, &NewJob::id) == 0)
        jobs.push_back(job);
    }
  }
  return jobs;
}

}  // namespace

TEST_CASE("A client joins adds, and each add gets its own result") {
  constexpr std::size_t kAdds = 600;
  const auto answer = [](test::FakeNode& self, const test::SeenCall& seen) {
    const auto add = seen.as<call::AddJobs>();
    Added added;
    for (const NewJob& job : add.jobs) {
      if (job.topic == "7") added.refused.push_back({added.ids.size(), {Code::kFull, "no room"}});
      added.ids.push_back(job.id.value());
    }
    if (!add.joined && !added.refused.empty()) return self.refuse(seen, Code::kFull, "no room");
    self.reply(seen, call::to_bytes(added));
  };
  test::FakeNode node({}, answer);
  Burst burst(node);
  for (std::size_t i = 0; i < kAdds; ++i) burst.add(std::to_string(i));
  burst.go();
  REQUIRE(burst.result(kAdds - 1));
  const auto jobs = jobs_seen(node);
  REQUIRE(jobs.size() == kAdds);
  for (std::size_t i = 0; i < kAdds; ++i) {
    REQUIRE(jobs[i].topic == std::to_string(i));
    REQUIRE((i == 7 ? burst.result(i).error().code == Code::kFull
                    : burst.result(i).value() == jobs[i].id));
  }
  CHECK(node.seen(call::AddJobs::kKind).size() < kAdds / 2);
}

TEST_CASE("Each joined add keeps its timeout, and its error names its own job") {
  test::FakeNode node({}, answer_first_only);
  Burst burst(node);
  burst.add("patient");
  for (const char* topic : {"a", "b", "c"}) burst.add(topic, Millis{300});
  burst.add("patient");
  burst.go();
  REQUIRE(node.wait_for(call::AddJobs::kKind, 4));
  for (std::size_t i = 1; i <= 3; ++i) {
    const Error error = burst.result(i).error();
    CHECK(error.code == Code::kOutcomeUnknown);
    CHECK_THAT(error.message, Catch::Contains(jobs_seen(node).at(i).id.value().hex()));
  }
  CHECK((!burst.has_result(0) && !burst.has_result(4)));
}

}  // namespace headrace
