#include "tools/bench/cluster/joining.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "tools/bench/command/in_range.h"
#include "tools/bench/meeting.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

constexpr std::uint32_t kMaxJoins = 10'000;
constexpr char kSeedTopic[] = "bench.seed";

struct JoiningBoard {
  MeetingPoint seed;
  std::atomic<std::uint32_t> joined{0};
  std::int64_t spent_ns = 0;
};

Result<void> run_seed(JoiningBoard& board) {
  auto node = board.seed.security.open();
  if (!node) return fail(node.error());
  const auto registration = node->on(kSeedTopic, [](const Event&) {});
  if (!registration) return fail(registration.error());
  board.seed.tell(node->endpoint());
  return await(board.joined, 1, kCase, "the other node to join");
}

Result<void> run_newcomer(JoiningBoard& board) {
  if (const auto endpoint = board.seed.wait(); !endpoint) return fail(endpoint.error());
  const auto began = now_ns();
  const auto node = join(board.seed);
  if (!node) return fail(node.error());
  board.spent_ns = now_ns() - began;
  // The sample counts only if the node has really met the seed.
  auto met = node->wait_listener(kSeedTopic, kStart);
  board.joined = 1;
  return met;
}

Result<double> time_one_join_ms(const Security& security) {
  const Shared<JoiningBoard> board;
  board->seed.security = security;
  Crew crew;
  auto state = crew.start("seed", std::nullopt, [&] { return run_seed(*board); });
  if (state) state = crew.start("newcomer", std::nullopt, [&] { return run_newcomer(*board); });
  if (state) state = crew.wait(kCase);
  if (!state) return fail(state.error());
  return static_cast<double>(board->spent_ns) / 1e6;
}

}  // namespace

Result<JoiningOptions> checked(JoiningOptions options) {
  if (auto good = in_range("count", options.count, 1, kMaxJoins); !good) return fail(good.error());
  return options;
}

Result<JoiningResult> measure_joining(const JoiningOptions& options, const Progress& progress) {
  if (const auto good = checked(options); !good) return fail(good.error());
  const Security security(options.secure);
  std::vector<double> samples;
  while (samples.size() < options.count) {
    if (progress) progress("joining", static_cast<double>(samples.size()) / options.count);
    const auto sample = time_one_join_ms(security);
    if (!sample) return fail(sample.error());
    samples.push_back(*sample);
  }
  return JoiningResult{percentile(samples, 0.50), percentile(samples, 1.0)};
}

nlohmann::json to_json(const JoiningOptions& options, const JoiningResult& result) {
  return {{"count", options.count},
          {"secure", options.secure},
          {"p50_ms", result.p50_ms},
          {"most_ms", result.most_ms}};
}

}  // namespace headrace::bench
