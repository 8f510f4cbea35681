// A data directory's location fingerprint. It survives restarts and renames, but not copying.
#pragma once

#include <filesystem>

#include "headrace/bytes.h"

namespace headrace::runtime {

// Returns an empty result if the system cannot identify the directory.
Bytes place_of_store(const std::filesystem::path& directory);

}  // namespace headrace::runtime
