// Reads the rows of a closed database directly from its files, however damaged they are. Writes
// nothing. Blocks on the disk, and holds the logs and one table of each level in memory.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace {

struct FileFindings {
  std::vector<std::string> damage;  // Each entry names the file and the consequence.
  std::vector<std::string> notes;   // Findings that are normal after a crash.
  // Changes were lost, so rows may be missing, outdated, or back although they were erased.
  bool lost = false;
};

using UseRow = std::function<Result<void>(BytesView key, BytesView value)>;

// Calls `use` with the newest readable value of each key, in key order, until `use` fails. Fails
// with kStore if the system refuses to read a file.
Result<FileFindings> salvage(const std::filesystem::path& database, const UseRow& use);

}  // namespace headrace
