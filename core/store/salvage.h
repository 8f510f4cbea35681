// The rows of a database that nobody has open, from its files alone and however damaged these are.
// Writes nothing. Blocks on the disk; has the logs and a table of each level in memory.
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
  std::vector<std::string> damage;  // each names the file, and what it costs
  std::vector<std::string> notes;   // what any crash may leave
  // Changes are lost: rows may be missing, as they were earlier, or back though they were erased.
  bool lost = false;
};

using UseRow = std::function<Result<void>(BytesView key, BytesView value)>;

// Calls `use` with the newest readable value of each key, in order, until that fails.
// kStore if the system refuses to read a file.
Result<FileFindings> salvage(const std::filesystem::path& database, const UseRow& use);

}  // namespace headrace
