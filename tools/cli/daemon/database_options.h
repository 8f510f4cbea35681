// The options of `headrace node` that start relays for databases.
#pragma once

#include "nodes/daemon/node_file.h"
#include "nodes/daemon/relays.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// The relays of --database and of the file's [[relay]] tables. kInvalid.
Result<daemon::Relays> relays_of(const Options& options, const daemon::NodeFile& file);

// Logs a warning if a URL of --database holds a password. `typed` has the URLs of the command line
// alone, without those of the configuration file.
void warn_of_typed_passwords(const std::vector<std::string>& typed, const Log& note);

}  // namespace headrace::cli
