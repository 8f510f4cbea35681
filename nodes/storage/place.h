// Where a data directory lies: the same after a restart or a new name, another for each copy.
#pragma once

#include <filesystem>

#include "headrace/bytes.h"

namespace headrace::runtime {

// Empty if the system does not tell.
Bytes place_of_store(const std::filesystem::path& directory);

}  // namespace headrace::runtime
