// The options of `headrace node`, from its command line and from its configuration file.
#pragma once

#include "headrace/node.h"
#include "nodes/daemon/node_file.h"
#include "tools/cli/options.h"

namespace headrace::cli {

void declare_node(Options& options);

// Sets one option, unless the command line has set that option. kInvalid names the line.
Result<void> set_from_file(Options& options, const daemon::FileOption& option);

// Reads the file that --config names, and sets each option that the command line has not set.
Result<daemon::NodeFile> read_config(Options& options);

// kInvalid.
Result<NodeOptions> node_options(const Options& options);

}  // namespace headrace::cli
