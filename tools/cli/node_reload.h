// Reads a running daemon's file again.
#pragma once

#include "nodes/daemon/daemon.h"
#include "nodes/daemon/node_file.h"
#include "tools/cli/command.h"

namespace headrace::cli {

// Its registrations, queues and schedules are then as the file says. All else is settled when the daemon starts.
void read_again(const Arguments& arguments, const daemon::NodeFile& first, daemon::Daemon& daemon,
                const Node& node, const Log& log);

}  // namespace headrace::cli
