#include "nodes/daemon/status/status_syncs.h"

#include <catch2/catch.hpp>
#include <thread>

#include "nodes/daemon/status/status.h"
#include "tests/unit/scripted_target.h"

namespace headrace::status {
namespace {

// The status of one idle store, after it has given these facts in each answer.
Status status_after_syncs(const std::function<call::ProgressReport()>& facts, Millis timeout) {
  Survey survey;
  SurveyedNode& node = survey.nodes.emplace_back();
  survey.asked = node.member.id = NodeId::from_halves(1, 1);
  node.member.name = "birch";
  node.member.state = "alive";
  node.member.has_store = true;
  node.report = call::NodeReport{.disk = {100ULL << 30U, 50ULL << 30U}};
  node.progress.emplace();
  node.queues.emplace();
  survey.owners.push_back({node.member.id, "birch"});
  const auto target = std::make_shared<test::ScriptedTarget>(
      [&](const call::Any&, MonoTime, const Then<Answer>& done) {
        call::NodeReport report;
        report.progress = call::to_bytes(facts());
        done(Answer(call::to_bytes(std::move(report))));
        return Result<void>{};
      });
  await_syncs(target, survey, timeout, Millis{0});
  return assess(survey, {});
}

TEST_CASE("A store that neither syncs nor stalls until the deadline is a warning") {
  const Status status = status_after_syncs([] { return call::ProgressReport{}; }, Millis{200});
  CHECK(status.severity == Severity::kWarning);
  REQUIRE(status.troubles.size() == 1);
  CHECK(status.troubles.front().code == "store.unchecked");
  CHECK(status.troubles.front().subject == "birch");
}

TEST_CASE("A store that stalls during the wait is only reported as stalled") {
  call::ProgressReport hung{.waits = {{.age = progress::kShortestStall}}};
  const Status status = status_after_syncs([&] { return hung; }, Millis{60'000});
  REQUIRE(status.troubles.size() == 1);
  CHECK(status.troubles.front().code == "store.stalled");
}

TEST_CASE("A sync during the wait proves the disk, even if the next answer comes late") {
  int answers = 0;
  const auto slow = [&] {
    if (++answers > 1) return call::ProgressReport{.last_sync = Millis{1'050}};
    std::this_thread::sleep_for(Millis{1'100});
    return call::ProgressReport{};
  };
  CHECK(status_after_syncs(slow, Millis{60'000}).severity == Severity::kOk);
  CHECK(answers == 2);
}

}  // namespace
}  // namespace headrace::status
