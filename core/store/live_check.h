// Verifies the files of a database that is open and in use: the MANIFEST, the logs and every table.
//
// The check reads the files themselves, and so also finds damage that LevelDB's caches hide until
// the next start. It takes no lock, changes nothing, and holds one file in memory at a time. It
// does not know which rows should exist. Blocks on the disk. Any thread.
#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <string>

#include "headrace/error.h"

namespace headrace {

inline constexpr std::size_t kLiveCheckReadBytes = 256 << 10;

// Is called before each read, with the size of that read, and may sleep. False abandons the check.
using PaceReads = std::function<bool(std::size_t bytes)>;

// Returns the first damage, or an empty string. An error says nothing about the files: the check
// was abandoned (kClosed), or the process lacked a descriptor or a permission (kStore).
Result<std::string> check_live_files(const std::filesystem::path& database, const PaceReads& pace);

}  // namespace headrace
