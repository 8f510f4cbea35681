#include "tools/cli/node_leaving.h"

#include <algorithm>
#include <iostream>
#include <thread>

#include "core/base/words.h"
#include "tools/cli/json.h"

namespace headrace::cli {

namespace {

// A hand-over also waits for a successor during the drain time, which must not be forever.
bool successor_appears(const Node& node) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{5};
  const auto can_succeed = [&node](const Member& member) {
    return member.id != node.id() && member.has_store && member.state == "alive";
  };
  while (!std::ranges::any_of(node.members(), can_succeed)) {
    if (std::chrono::steady_clock::now() >= until) return false;
    std::this_thread::sleep_for(Millis{50});
  }
  return true;
}

}  // namespace

int hand_over(Node& node, const Options& options, Millis drain) {
  if (drain == kLongestDuration && !successor_appears(node)) drain = HandOverOptions{}.drain;
  const bool retire = options.has("retire");
  const auto jobs =
      node.hand_over({options.has("heir") ? options.text("heir") : "", retire, drain});
  if (!jobs) return failure(jobs.error());
  std::cout << (options.json() ? line({{"handed_over", *jobs}, {"retired", retire}})
                               : "handed over " + std::to_string(*jobs) + " jobs" +
                                     (retire ? ", and retired" : ""))
            << std::endl;
  return kDone;
}

// It serves nobody meanwhile, and a signal may end it at any point.
int retire(const NodePlan& plan, const Options& options) {
  if (std::error_code unknown; !std::filesystem::exists(plan.data / "db", unknown)) {
    return failure({Code::kNotFound, "there is no node to retire in " + plan.data.string()});
  }
  auto node = open_planned(plan, {});
  return node ? hand_over(*node, options, plan.drain) : failure(node.error());
}

}  // namespace headrace::cli
