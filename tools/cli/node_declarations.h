// Applies the queues and schedules of a daemon's file to the cluster.
#pragma once

#include "core/base/log.h"
#include "headrace/node.h"
#include "nodes/daemon/node_file.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// What was set while it ran is not undone by a start, unless that is asked for.
Result<void> declare_queues(const Node& node, const daemon::NodeFile& file, bool replace,
                            const Log& log);

// Also if it has none: those that it had are ended.
Result<void> declare_schedules(const Node& node, const Options& options,
                               const daemon::NodeFile& file, const Log& log);

}  // namespace headrace::cli
