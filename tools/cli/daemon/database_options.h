// The options of `headrace node` that start relays for databases.
#pragma once

#include "nodes/daemon/node_file.h"
#include "nodes/daemon/relays.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// The relays of --database and of the file's [[relay]] tables. kInvalid.
Result<daemon::Relays> relays_of(const Options& options, const daemon::NodeFile& file);

}  // namespace headrace::cli
