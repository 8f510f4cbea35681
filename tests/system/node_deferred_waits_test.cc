// A deferred job lends its slot while it waits for another job.
#include <future>

#include "headrace/testing.h"
#include "tests/system/node_support.h"

namespace headrace::test::deferred_waits {
namespace {

Completion<Value> finishing(const DeferredJob& job) {
  return [job](const Result<Value>& result) {
    job.finish(result ? JobOutcome::ok(*result) : JobOutcome::cancel(result.error().message));
  };
}

}  // namespace

TEST_CASE("A deferred job lends its place in a queue, from the handler or from another thread") {
  const std::string way = GENERATE("handler", "callback", "blocking");
  testing::TestNode node;
  must(node.queues().declare("rig", {{"topics", "lab.>"}, {"concurrency", "1"}}, true, kLong));
  std::future<void> thread;
  const auto handler = [&](RunningJob& job) {
    if (job.topic() == "lab.fit") return JobOutcome::ok(7);
    const auto later = job.defer();
    const auto fit = node.jobs().add(spec("lab.fit")).value();
    if (way == "handler") {
      fit.try_result(finishing(later)).value();
    } else {
      thread = std::async(std::launch::async, [&way, later, awaited = fit.awaited_by(later)] {
        way == "callback" ? awaited.try_result(finishing(later)).value()
                          : finishing(later)(awaited.result(kLong));
      });
    }
    return JobOutcome::later();
  };
  const auto consumer = must(node.consume("lab.>", handler));
  for (int round = 0; round != 2; ++round)
    CHECK(must(must(node.jobs().add(spec("lab.sweep"))).result(kLong)) == Value(7));
}

TEST_CASE("The wait of a deferred job fails if the awaited job could never start") {
  const bool is_ordered = GENERATE(true, false);
  testing::TestNode node;
  if (is_ordered)
    must(node.queues().declare("rig", {{"topics", "lab.>"}, {"type", "ordered"}}, true, kLong));
  const auto handler = [&](RunningJob& job) {
    if (job.topic() == "lab.fit") return JobOutcome::ok();
    const auto later = job.defer();
    node.jobs().add(spec("lab.fit")).value().try_result(finishing(later)).value();
    return JobOutcome::later();
  };
  const auto options = is_ordered ? ConsumerOptions{} : ConsumerOptions{.hwm = 1};
  const auto consumer = must(node.consume("lab.>", handler, options));
  CHECK_THAT(must(must(node.jobs().add(spec("lab.sweep"))).wait(kLong)).error,
             Catch::Contains(is_ordered ? "could never start" : "cannot free its slot"));
}

}  // namespace headrace::test::deferred_waits
