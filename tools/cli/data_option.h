// The option --data, which selects the data directory of a command.
#pragma once

#include <filesystem>

#include "nodes/daemon/node_file.h"
#include "tools/cli/options.h"

namespace headrace::cli {

inline constexpr const char* kDataHelp =
    "The data directory. Default: $XDG_STATE_HOME/headrace, or else ~/.local/state/headrace.";

// The value of --data, or the default. kInvalid if there is neither.
Result<std::filesystem::path> data_of(const Options& options);

// Declares --data and --config, for a command that works on a daemon's data directory.
void declare_data(Options& options);
// The directory from --data or the --config file, or the default, with `~` expanded. kInvalid.
Result<std::filesystem::path> stored_data_of(const Options& options);

// Fails if this key of --config is a relative `data` that may lead to another installation's store.
Result<void> check_data_of_file(const Options& options, const daemon::FileOption& option);

}  // namespace headrace::cli
