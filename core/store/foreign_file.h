// Explains why a data directory cannot be used if a file in it belongs to another user. Usually,
// root has once run a node there.
#pragma once

#include <filesystem>
#include <optional>

#include "headrace/error.h"

namespace headrace {

// Returns kInvalid with the first such file that this process cannot read and write, its owner and
// the remedy. Empty if there is no such file or directory. Call after access was denied. Blocks.
std::optional<Error> foreign_file(const std::filesystem::path& directory);

}  // namespace headrace
