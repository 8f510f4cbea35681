// Expands the option `data` into the path of the data directory.
#pragma once

#include <filesystem>

namespace headrace::runtime {

// $HOME, or else the directory in the user database. Empty if the user has none.
std::filesystem::path home_directory();

// The folder for what programs remember between their runs: $STATE_DIRECTORY, $XDG_STATE_HOME or
// ~/.local/state. Without any of these, a path under which nothing can be created.
std::filesystem::path state_folder();

// Returns an absolute path, which stays valid if the program changes its working directory. A
// leading `~` or `$HOME` is the user's home directory, unless a store exists at the literal path.
// `~name` and other variables are not expanded. An empty path stays empty.
std::filesystem::path data_directory(const std::filesystem::path& data);

}  // namespace headrace::runtime
