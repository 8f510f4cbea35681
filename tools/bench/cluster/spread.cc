#include "tools/bench/cluster/spread.h"

#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "tools/bench/process.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

constexpr Millis kChangeTimeout{60'000};  // for one change
constexpr Millis kRest{1'000};       // until no gossip of the change before is under way

// Many nodes that look often would be a load.
Millis look_every(std::size_t nodes) { return Millis{1 + nodes / 10}; }

}  // namespace

Result<void> take_turns(Spread& spread, Node& node, std::size_t place, std::size_t nodes) {
  const auto others = static_cast<std::uint32_t>(nodes - 1);
  const auto known = [&](const Spread::Change& change) {
    return await_that([&] { return change.know == others; }, kChangeTimeout, "all nodes to hear of it",
                      look_every(nodes));
  };
  const auto hear = [&](Spread::Change& change, const std::string& topic, std::size_t matches) {
    auto heard = await_that([&] { return node.match_count(topic) == matches; }, kChangeTimeout,
                            "news of a registration", look_every(nodes));
    if (heard && ++change.know == others) change.known_ns = now_ns();
    return heard;
  };
  for (std::size_t i = 0; i < kSpreadTries; ++i) {
    const auto topic = "bench.spread." + std::to_string(i);
    auto& registered = spread.registered[i];
    auto& unregistered = spread.unregistered[i];
    if (i % nodes != place) {
      if (auto heard = hear(registered, topic, 1); !heard) return heard;
      if (auto heard = hear(unregistered, topic, 0); !heard) return heard;
      continue;
    }
    if (i > 0) {
      if (auto all = known(spread.unregistered[i - 1]); !all) return all;
    }
    std::this_thread::sleep_for(kRest);
    registered.made_ns = now_ns();
    auto registration = node.on(topic, [](const Event&) {});
    if (!registration) return fail(registration.error());
    if (auto all = known(registered); !all) return all;
    unregistered.made_ns = now_ns();
    registration->unregister();
  }
  return known(spread.unregistered.back());
}

SpreadTime time_of(const std::array<Spread::Change, kSpreadTries>& changes) {
  std::vector<double> times;
  for (const auto& change : changes) {
    times.push_back(static_cast<double>(change.known_ns - change.made_ns) / 1e6);
  }
  return {median(times), percentile(times, 1)};
}

nlohmann::json to_json(const SpreadTime& time) {
  return {{"p50", time.p50_ms}, {"most", time.most_ms}};
}

}  // namespace headrace::bench
