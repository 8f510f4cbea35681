#include "tools/bench/jobs/pause_probe.h"

#include <algorithm>
#include <thread>

#include "nodes/client/connection.h"
#include "tools/bench/meeting.h"
#include "tools/bench/process.h"

namespace headrace::bench {
namespace {

// More frequent probes would take processor time from the measured jobs.
constexpr Millis kPauseProbeEvery{5};

Result<double> probe_loop(const Client& client, const std::stop_token& stop) {
  std::int64_t longest = 0;
  auto last = now_ns();
  do {
    std::this_thread::sleep_for(kPauseProbeEvery);
    const auto answer = ask(*client::connection_of(client), call::Hello{}, kStart);
    if (!answer) return fail(answer.error());
    const auto before = std::exchange(last, now_ns());
    longest = std::max(longest, last - before);
  } while (!stop.stop_requested());
  return static_cast<double>(longest) / 1e6;
}

Result<std::uint64_t> count_slow_iterations(const Client& client) {
  const auto metrics = ask(*client::connection_of(client), call::ReadMetrics{}, kStart);
  if (!metrics) return fail(metrics.error());
  for (const Metric& metric : *metrics) {
    if (metric.name == "headrace_loop_slow_iterations_total") return metric.value;
  }
  return fail(Code::kInternal, "the node does not count its slow iterations");
}

}  // namespace

Result<LoopPauses> pauses_during(const Client& client, const std::function<void()>& work) {
  const auto before = count_slow_iterations(client);
  if (!before) return fail(before.error());
  Result<double> pause;
  {
    const std::jthread probe(
        [&](const std::stop_token& stop) { pause = probe_loop(client, stop); });
    work();
  }
  if (!pause) return fail(pause.error());
  return count_slow_iterations(client).map([&](std::uint64_t after) {
    return LoopPauses{*pause, after - *before};
  });
}

}  // namespace headrace::bench
