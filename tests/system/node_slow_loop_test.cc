// A node counts the slow iterations of its event loop.
#include <algorithm>
#include <atomic>
#include <thread>

#include "nodes/runtime/setup.h"
#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

TEST_CASE("the metric of slow iterations counts those above 50 ms, and no others") {
  constexpr Millis kSlow{50};
  std::atomic<bool> holds_loop = false;
  runtime::InternalOptions internal;
  internal.service.metrics = [&](MetricList&) {  // The loop's thread calls this function.
    if (holds_loop.exchange(false)) std::this_thread::sleep_for(kSlow + Millis{1});
  };
  const auto began = std::chrono::steady_clock::now();
  const auto node = must(runtime::open_node({}, std::move(internal)));
  const auto count = [&] {
    const auto metrics = must(node.metrics());
    const auto at =
        std::ranges::find(metrics, "headrace_loop_slow_iterations_total", &Metric::name);
    REQUIRE(at != metrics.end());
    return at->value;
  };
  for (int round = 0; round < 3; ++round) {
    holds_loop = true;
    const auto before = count();  // The iteration that answers is slow, and is counted at its end.
    CHECK(count() > before);
  }
  // A busy machine can make any iteration slow, but no more of them than fit into the elapsed time.
  for (int quick = 0; quick < 100; ++quick) count();
  const auto counted = count();
  CHECK(counted <= static_cast<std::uint64_t>((std::chrono::steady_clock::now() - began) / kSlow));
}
