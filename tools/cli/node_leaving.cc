#include "tools/cli/node_leaving.h"

#include <iostream>

#include "tools/cli/json.h"

namespace headrace::cli {

int hand_over(Node& node, const Options& options, Millis drain) {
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
