// Applies the queues and schedules of a daemon's file to the cluster.
#pragma once

#include <vector>

#include "core/base/log.h"
#include "headrace/node.h"
#include "nodes/daemon/reload_report.h"
#include "tools/cli/daemon/node_plan.h"

namespace headrace::cli {

// Creates the file's queues. An existing queue keeps its options, unless `replace` is set.
Result<void> declare_queues(const Node& node, const daemon::NodeFile& file, bool replace,
                            const Log& log);
// What declare_queues() would do now.
Result<std::vector<daemon::ReloadChange>> changed_queues(Node& node, const daemon::NodeFile& file,
                                                         bool replace);

// Sets the file's schedules, and removes those that the file no longer has.
Result<void> declare_schedules(const Node& node, const NodePlan& plan, const Log& log);

}  // namespace headrace::cli
