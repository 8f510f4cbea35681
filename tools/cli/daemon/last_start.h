// The file `last-start` in a daemon's data directory. It records how the daemon last joined its
// cluster, so that `headrace node --retire` needs no option but --data.
#pragma once

#include <optional>

#include "tools/cli/daemon/node_plan.h"

namespace headrace::cli {

// Replaces the file. A failure is ignored, because the options can still be typed.
void record_last_start(const NodePlan& plan, const Node& node);

struct LastStart {
  NodeOptions node;  // The name, the cluster, the seeds and the network options.
  bool any_port = false;
  std::string id, endpoint;
};

// Empty if the file is missing or damaged.
std::optional<LastStart> read_last_start(const std::filesystem::path& data);

}  // namespace headrace::cli
