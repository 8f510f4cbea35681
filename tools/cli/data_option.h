// --data: which data directory a command is about.
#pragma once

#include <filesystem>

#include "tools/cli/options.h"

namespace headrace::cli {

inline constexpr const char* kDataHelp =
    "The data directory. Default: $XDG_STATE_HOME/headrace, or else ~/.local/state/headrace.";

// As given, or the default. kInvalid if there is neither.
Result<std::filesystem::path> data_of(const Options& options);

// Declares --data and --config, for a command that works on a daemon's data directory.
void declare_data(Options& options);
// The directory that --data or the file in --config names, or the default. `~` is expanded. kInvalid.
Result<std::filesystem::path> stored_data_of(const Options& options);

}  // namespace headrace::cli
