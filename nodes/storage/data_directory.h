// Where `data` is, as people write it.
#pragma once

#include <filesystem>

namespace headrace::runtime {

// $HOME, or else the directory in the user database. Empty if the user has none.
std::filesystem::path home_directory();

// Absolute, so that it stays the same place if the program goes to another directory. `~` or `$HOME`
// at its beginning is the user's home, as in a shell; `~name` and other variables stand for
// themselves, and so do these two where a store lies in a folder of that very name. Empty stays
// empty.
std::filesystem::path data_directory(const std::filesystem::path& data);

}  // namespace headrace::runtime
